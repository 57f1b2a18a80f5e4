# The warm Python server: it imports what every module imports once, then forks
# a child per sub-task. Its parent passes requests over the socket on fd 3 and
# the child's standard streams as descriptors with each; it answers with one
# JSON line per event. Usage: server.py BASE_DIR IDLE_SECONDS. Python 3.6+.
#
#   parent                     server                        child
#   request + 3 fds  ------->  fork  ----------------------> runs the module
#                    <-------  {"id", "pid"}                 writes to the fds
#                    <-------  {"id", "status"}  <---------- exits
#
# Where a sub-task is likely to be followed by another one like it, its child is
# forked ahead, while nothing waits for it: it gets the request over a socket of
# its own, and says its status there before it exits.
#
# A request with one descriptor asks for a server of a single module, with that
# descriptor as its socket: see preload.py.

import _signal  # what a child calls is taken from C: each wrapper costs it page faults
import _socket
import atexit
import gc
import io
import json
import locale
import marshal
import os
import re
import select
import signal
import socket
import struct
import sys
import threading
import time
import types
from importlib.machinery import ModuleSpec, SourceFileLoader

CONTROL_FD = 3
MAX_REQUEST = 256 << 20
MAX_CODE = 512
MAX_REPORT = 32 << 10

# Standard modules worth importing once when a module's code names them: all
# without side effects. Names that are only attributes do no harm.
STDLIB = frozenset('''
ast base64 binascii bz2 calendar cgi cmd codecs collections collections.abc configparser contextlib copy csv
ctypes ctypes.util datetime decimal difflib email.mime.text email.utils enum errno fcntl filecmp fnmatch
functools getpass glob grp gzip hashlib hmac html http.client http.cookiejar inspect io ipaddress itertools json
locale logging lzma math mimetypes multiprocessing netrc ntpath operator os os.path pathlib pipes platform
posixpath pprint pty pwd queue random re select selectors shlex shutil signal smtplib socket sqlite3 ssl stat
string struct subprocess syslog tarfile tempfile textwrap threading time traceback types typing urllib
urllib.error urllib.parse urllib.request uuid warnings xml.etree.ElementTree zipfile zlib
'''.split())

PRELOAD = (
    'ansible.module_utils.basic',
    'ansible.module_utils._internal._ansiballz._loader',
    'ansible.module_utils._internal._ansiballz',
    'ansible.module_utils._internal._json._profiles._module_legacy_c2m',
    'ansible.module_utils._internal._json._profiles._module_legacy_m2c',
    'runpy',
    'resource',
)


def try_import(name):
    try:
        __import__(name)
        return True
    except Exception:
        return False


def import_silent(name: str) -> None:
    """Imports a module, and takes that back if it warns. The warning belongs to the tasks that import it themselves."""
    before, hooks = set(sys.modules), list(sys.meta_path)
    try_import(name)
    state = getattr(sys.modules.get('ansible.module_utils.common.warnings'), '__dict__', {})
    messages = [state[n] for n in ('_global_warnings', '_global_deprecations') if state.get(n)]
    if not messages or name in PRELOAD:
        return
    for collected in messages:
        collected.clear()
    sys.meta_path[:] = hooks
    for added in [n for n in sys.modules if n not in before and n.startswith('ansible.')]:
        del sys.modules[added]
        parent, _dot, child = added.rpartition('.')
        if parent in before:
            vars(sys.modules[parent]).pop(child, None)


class Imports(object):
    """Notes what the server's imports depend on: variables, and files of packages that are installed on the host."""

    def __init__(self, base):
        self.own = (base + '/', os.path.dirname(os.__file__) + '/')
        self.environ = [[k, v] for k, v in os.environ.items()]  # all imports have this one
        self.variables = {}
        self.seen = set(sys.modules)

    def load(self, names):
        """Imports those that exist, and returns the event that names the new files."""
        since, cls = time.time(), type(os.environ)
        get, environ = cls.__getitem__, dict(self.environ)

        def noting(mapping, key):
            self.variables[os.fsdecode(key)] = environ.get(os.fsdecode(key))
            return get(mapping, key)
        cls.__getitem__ = noting
        try:
            for name in names:
                import_silent(name)
        finally:
            cls.__getitem__ = get
        paths = [getattr(module, '__dict__', {}).get('__file__') for name, module in list(sys.modules.items()) if name not in self.seen]
        self.seen = set(sys.modules)
        return dict(since=since, files=[p for p in paths if isinstance(p, str) and ('-packages/' in p or not p.startswith(self.own))])

    def differs(self, env):
        """A variable that an import read, and that has another value in env."""
        env = dict(env) if self.variables else {}
        return next((name for name, val in self.variables.items() if env.get(name) != val), None)


class Quiet(object):
    """Stands in for the syslog module while the server rehearses."""
    LOG_USER = LOG_INFO = 0

    def openlog(self, *unused):
        pass

    syslog = openlog


def rehearse() -> None:
    """Goes once through what every module does at its start and end, so that children find caches filled, code
    specialised and lazy imports done instead of doing each anew. The state it leaves is put back."""
    import ansible.module_utils.basic as basic
    names = ('_ANSIBLE_ARGS', '_ANSIBLE_PROFILE', '_PARSED_MODULE_ARGS', 'syslog', 'has_journal')
    saved = dict((n, getattr(basic, n)) for n in names if hasattr(basic, n))
    environ, stdout, was = dict(os.environ), sys.stdout, locale.setlocale(locale.LC_ALL)
    os.environ['LC_ALL'] = 'C'
    journal = getattr(basic, 'journal', None)
    sendv = getattr(journal, 'sendv', None)
    try:
        if sendv is not None:
            journal.sendv = Quiet().syslog
        for _unused in range(8):  # the interpreter specialises code after up to 8 runs
            basic._ANSIBLE_ARGS = json.dumps({'ANSIBLE_MODULE_ARGS': {
                'text': 'a', 'number': '1', 'flag': 'yes', 'list': 'a,b', 'sub': {'text': 'b'}, 'mode': '0644',
                '_ansible_check_mode': False, '_ansible_no_log': False, '_ansible_diff': False, '_ansible_verbosity': 0,
                '_ansible_selinux_special_fs': ['nfs'], '_ansible_module_name': 'a', 'file': '/a',
            }}).encode()
            if '_ANSIBLE_PROFILE' in saved:
                basic._ANSIBLE_PROFILE = 'legacy'
            if 'syslog' in saved:
                basic.syslog = Quiet()
            if sendv is None:
                basic.has_journal = False
            re.compile(r'^[ \t]*([#;a-z]?.*)(?:a|%s)\s+$' % re.escape('b.%d' % len(re._cache)))
            re.match(r'(?: |\t)*(?P<a>[^]]+?)(=|$)\d{%d}' % len(re._cache), 'a', re.I)
            today()
            sys.stdout = io.StringIO()
            try:
                basic.AnsibleModule(
                    argument_spec=dict(
                        text=dict(type='str', choices=['a', 'b'], aliases=['name']), number=dict(type='int', default=3),
                        flag=dict(type='bool', default=False), list=dict(type='list', elements='str'),
                        sub=dict(type='dict', options=dict(text=dict(type='str', required=True))), path=dict(type='path'),
                        secret=dict(type='str', no_log=True), file=dict(type='path')),
                    mutually_exclusive=[['text', 'path']], required_if=[('flag', True, ['text'])],
                    supports_check_mode=True, add_file_common_args=True, required_one_of=[['text', 'path']],
                ).exit_json(changed=False, rc=0, stdout='a', list=['a', 1, None, True, {'b': 1.5}])
            except SystemExit:
                pass
    except Exception:
        pass  # another core, which wants it otherwise: children are slower
    finally:
        for name, val in saved.items():
            setattr(basic, name, val)
        if sendv is not None:
            journal.sendv = sendv
        sys.stdout = stdout
        os.environ.clear()
        os.environ.update(environ)
        locale.setlocale(locale.LC_ALL, was)


def fill(keep):
    """Takes up the room between the objects that are there, so that what a child makes lies together in pages of its
    own: a page that it shares with the server is copied at the first touch."""
    if sys.implementation.name != 'cpython' or sys.maxsize < 2**32 or 't' in getattr(sys, 'abiflags', ''):
        return  # of other sizes, or with another allocator: it would only take up memory
    pool = (16 << 10) if sys.version_info >= (3, 10) else (4 << 10)
    makers = {16: object, 32: lambda: int('2147483648')}
    for size in range(16, 513, 16):
        make = makers.get(size) or (lambda n=size - sys.getsizeof(b''): bytes(n))
        for unused in range(8192):
            it = make()
            keep.append(it)
            if id(it) % pool == 48:  # the first of an untouched pool
                break


def receive(sock):
    """One message with its descriptors; None when the other side is gone."""
    head, fds = b'', []
    while len(head) < 4:
        data, ancillary, _flags, _addr = sock.recvmsg(4 - len(head), socket.CMSG_SPACE(3 * 4))
        for level, kind, raw in ancillary:
            if level == socket.SOL_SOCKET and kind == socket.SCM_RIGHTS:
                fds += struct.unpack('%di' % (len(raw) // 4), raw[:len(raw) // 4 * 4])
        if not data:
            return None
        head += data
    size, = struct.unpack('>I', head)
    if size > MAX_REQUEST:
        return None
    body = bytearray(size)
    view = memoryview(body)
    while size:
        n = sock.recv_into(view, size)
        if not n:
            return None
        view, size = view[n:], size - n
    return body, fds


def constants(code: types.CodeType) -> set:
    """The strings that are written in the code."""
    found = set()
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            found |= constants(constant)
        elif isinstance(constant, str):
            found.add(constant)
    return found


def report(code: types.CodeType, modules_before: int) -> bytes:
    """What a child tells the server of a module: how much it imported, and the regular expressions that it compiled.
    Only those written in its code count, since others may contain its arguments."""
    try:
        written = constants(code)
        patterns = [(key[1], int(key[2])) for key in re._cache if key[1] in written]
        return marshal.dumps((len(sys.modules) - modules_before, patterns))[:MAX_REPORT]
    except Exception:
        return b''


class Ahead(object):
    """A child that waits for its request: forked while the server had that code and environment."""

    def __init__(self, pid, sock, code, environ):
        self.pid, self.sock, self.code, self.environ = pid, sock, code, environ

    def hand(self, req, fds):
        """Gives it its request; False when it is not there any more, or the request would make the server wait."""
        body = marshal.dumps(req, 2)  # this version interns no strings
        if len(body) > 64 << 10:
            return False
        try:
            if os.waitpid(self.pid, os.WNOHANG)[0]:
                return False
            self.sock.sendmsg([struct.pack('>I', len(body)), body],
                              [(socket.SOL_SOCKET, socket.SCM_RIGHTS, struct.pack('3i', *fds))])
            return True
        except (OSError, ValueError):
            return False


class Server(object):
    def __init__(self, control, base, idle, imported):
        self.imported = imported
        self.control = control
        self.environ = None  # that of the last request
        self.keep = []
        self.streams = streams()
        self.base = base
        self.idle = idle
        self.children = {}  # pid -> (request id, start, path)
        self.imports = {}  # path -> how many Python modules a run imported
        self.forks = set()  # pids of the servers of single modules
        self.preloaded = None  # in such a server: the rest of the module's code, and its output so far
        self.code = {}  # path -> code object
        self.ahead = None  # the child forked ahead
        self.telling = {}  # descriptor of its socket -> (socket, pid): children that say their status
        self.poll = select.poll()
        self.wake_r, self.wake_w = os.pipe()
        for fd in (self.wake_r, self.wake_w):
            os.set_blocking(fd, False)
        self.last = time.monotonic()

    def send(self, **event):
        try:
            self.control.sendall(json.dumps(event).encode() + b'\n')
        except OSError:
            pass  # the parent is gone: the next read says so

    def load(self, path, fqn):
        """The module's code, compiled once; None lets the child fail as it would have."""
        code = self.code.get(path)
        if code is None:
            try:
                loader = SourceFileLoader(fqn, path)
                # The core knows who deprecates something by its file's place in the package.
                place = os.path.join(self.base, *fqn.split('.')) + '.py' if fqn.startswith('ansible.') else path
                code = loader.source_to_code(loader.get_data(path), place)
            except Exception:
                return None
            if len(self.code) >= MAX_CODE:
                self.code, self.imports = {}, {}
            self.code[path] = code
            self.warm(code)
        return code

    def warm(self, code):
        """Imports in the server what the code will import, where that is the core's or harmless."""
        names = []
        for name in code.co_names:
            if name in sys.modules:
                continue
            if name in STDLIB:
                names.append(name)
            elif name.startswith('ansible.module_utils.'):
                path = os.path.join(self.base, *name.split('.'))
                if os.path.exists(path + '.py') or os.path.exists(os.path.join(path, '__init__.py')):
                    names.append(name)
        if names:
            self.surround(self.imported.environ)
            self.send(**self.imported.load(names))
        self.settle()

    def settle(self):
        """Makes what was imported cheap to share."""
        gc.collect()
        fill(self.keep)
        if hasattr(gc, 'freeze'):  # 3.7
            gc.freeze()

    def surround(self, env):
        """The server takes on the environment and locale of its children: they inherit both."""
        if env == self.environ:
            return
        self.environ = None  # until all of it is in place
        wanted = env
        env = dict((os.fsencode(k), os.fsencode(v)) for k, v in env)
        for key in list(os.environb):
            if key not in env:
                del os.environb[key]
        for key, val in env.items():
            if os.environb.get(key) != val:
                os.environb[key] = val
        try:
            locale.setlocale(locale.LC_ALL, '')
        except locale.Error:
            pass  # the module finds out
        self.environ = wanted

    def over(self, pid, rc):
        """Says how a child ended, once."""
        child = self.children.pop(pid, None)
        if child is not None:
            self.send(id=child[0], status=rc, work=time.monotonic() - child[1], imports=self.imports.get(child[2], 0))
            self.last = time.monotonic()

    def reap(self):
        while True:
            try:
                pid, status = os.waitpid(-1, os.WNOHANG)
            except ChildProcessError:
                return
            if not pid:
                return
            self.forks.discard(pid)
            if self.ahead is not None and self.ahead.pid == pid:
                self.dismiss()
            if os.WIFSIGNALED(status):
                rc = 128 + os.WTERMSIG(status)
            else:
                rc = os.WEXITSTATUS(status)
            for fd, (_sock, whose) in list(self.telling.items()):
                if whose == pid:  # what it left behind may hold the other end
                    self.told(fd)
            self.over(pid, rc)

    def told(self, fd):
        """What a child says on its socket: its status, as it is about to exit, or nothing, when it was killed."""
        sock, pid = self.telling.pop(fd)
        self.poll.unregister(fd)
        try:
            said = sock.recv(1 + MAX_REPORT, socket.MSG_DONTWAIT)
        except OSError:
            said = b''
        sock.close()
        if len(said) > 1 and pid in self.children:
            self.learn(self.children[pid][2], said[1:])
        if said:
            self.over(pid, said[0])

    def learn(self, path: str, said: bytes) -> None:
        """Takes a child's report, so that later children find its regular expressions compiled."""
        self.imports[path] = 0
        try:
            imports, patterns = marshal.loads(said)
            self.imports[path] = max(0, int(imports))
            for pattern, flags in patterns:
                re.compile(pattern, flags)
        except Exception:
            pass  # cut off

    def fork_server(self, req: dict, control: int) -> None:
        """Forks a server for one module. If that fails, the end of its socket says so."""
        code = self.load(req['path'], req['fqn'])
        try:
            self.surround(req['env'])
            pid = os.fork()
        except (OSError, ValueError):
            return
        if pid:
            self.forks.add(pid)
            return
        try:
            self.become_child()
            os.set_inheritable(control, False)
            server = Server(_socket.socket(fileno=control), self.base, self.idle, self.imported)
            server.environ, server.code = self.environ, {req['path']: code}
            server.preload(req, code)
            server.serve()
            server.end()
        finally:
            os._exit(0)

    def preload(self, req: dict, code: types.CodeType) -> None:
        """Runs the first statements of this server's module."""
        library = {'__name__': 'preload'}
        exec(req['preload'], library)
        sys.stdin, sys.stdout, sys.stderr = sys.__stdin__, sys.__stdout__, sys.__stderr__ = self.streams
        today()
        search_path(req, self.base)
        namespace = new_main(req['fqn'], req['path'], req['extra'])
        rest, output, files = library['preload'](req['path'], code, namespace, (self.base, req['extra']))
        self.preloaded = rest, output
        self.settle()
        self.send(ready=True, read=files)
        self.prepare()

    def end(self) -> None:
        """Gives the idle forks a moment to end. The first process of a container may never reap them."""
        if self.ahead is not None:
            self.forks.add(self.ahead.pid)
            self.dismiss()
        until = time.monotonic() + 0.5
        while self.forks and time.monotonic() < until:
            time.sleep(0.002)
            self.reap()

    def spawn(self, req, fds):
        begin = time.monotonic()
        code = None
        if not req.get('isolate'):
            code = self.load(req['path'], req['fqn'])
        env, ahead = req.pop('env'), self.ahead
        variable = self.imported.differs(env)
        if variable:
            self.send(id=req['id'], variable=variable)
            return
        self.last = begin
        if ahead is not None and code is not None and ahead.code.get(req['path']) is code and ahead.environ == env:
            self.ahead = None
            req['report'] = req['path'] not in self.imports
            if ahead.hand(req, fds):
                self.children[ahead.pid] = (req['id'], self.last, req['path'])
                self.telling[ahead.sock.fileno()] = (ahead.sock, ahead.pid)
                self.poll.register(ahead.sock.fileno(), select.POLLIN)
                self.send(id=req['id'], pid=ahead.pid)
                return
            ahead.sock.close()
        try:
            self.surround(env)
            start = time.monotonic()
            pid = os.fork()
        except (OSError, ValueError) as ex:  # of surround: a variable that the system does not take
            self.send(id=req['id'], error=str(ex))
            return
        if pid:
            self.children[pid] = (req['id'], start, req['path'])
            self.send(id=req['id'], pid=pid)
            return
        status = 1
        try:
            self.become_child()
            status = self.child(req, code, fds)
        finally:
            os._exit(status & 0xff)

    def prepare(self):
        """Forks a child ahead, like the last one, where none waits that is."""
        if not self.code or self.environ is None:
            return
        if self.ahead is not None:
            if len(self.ahead.code) == len(self.code) and self.ahead.environ == self.environ:
                return
            self.dismiss()
        ours, theirs = _socket.socketpair()
        try:
            pid = os.fork()
        except OSError:
            ours.close()
            theirs.close()
            return
        if pid:
            theirs.close()
            self.ahead = Ahead(pid, ours, dict(self.code), self.environ)
            return
        status = 1
        try:
            ours.close()
            self.become_child()
            own = os.getpid()
            got = receive(theirs)
            if got is None:
                os._exit(0)  # dismissed
            req, fds = marshal.loads(got[0]), got[1]
            code, modules = self.code.get(req['path']), len(sys.modules)
            status = self.child(req, code, fds)
            if os.getpid() == own:  # not what the module forked, which leaves by the same way
                for fd in (0, 1, 2):
                    os.close(fd)
                theirs.send(bytes([status & 0xff]) + (report(code, modules) if req['report'] else b''))
        finally:
            os._exit(status & 0xff)

    def dismiss(self):
        """Lets the child that was forked ahead go: its socket ends."""
        self.ahead.sock.close()
        self.ahead = None

    def child(self, req, code, fds):
        """The module, in the child."""
        try:
            for want, have in enumerate(fds):
                os.dup2(have, want)
            for have in fds:
                os.close(have)
            today()
            surroundings(req)
            if self.preloaded is not None:
                code, output = self.preloaded
                for fd, text in enumerate(output, 1):
                    if text:
                        os.write(fd, text)
            else:
                sys.stdin, sys.stdout, sys.stderr = sys.__stdin__, sys.__stdout__, sys.__stderr__ = self.streams
                search_path(req, self.base)
                if code is not None:
                    new_main(req['fqn'], req['path'], req['extra'])
            return run(req, code)
        except BaseException:
            try:
                import traceback
                traceback.print_exc()
                sys.stderr.flush()
            except BaseException:
                pass
            return 1

    def become_child(self):
        signal.set_wakeup_fd(-1)
        _signal.signal(_signal.SIGCHLD, _signal.SIG_DFL)
        _signal.signal(_signal.SIGTERM, _signal.SIG_DFL)
        os.setpgid(0, 0)
        if sys.version_info < (3, 7) and 'random' in sys.modules:  # later versions do so at each fork
            sys.modules['random'].seed()
        self.control.close()
        os.close(self.wake_r)
        os.close(self.wake_w)
        for sock, _pid in self.telling.values():
            sock.close()
        if self.ahead is not None:
            self.ahead.sock.close()

    def serve(self):
        signal.set_wakeup_fd(self.wake_w)
        signal.signal(signal.SIGCHLD, lambda *unused: None)
        self.poll.register(self.control.fileno(), select.POLLIN)
        self.poll.register(self.wake_r, select.POLLIN)
        while True:
            for fd, _event in self.poll.poll(30000):
                if fd in self.telling:
                    self.told(fd)
                    continue
                if fd == self.wake_r:
                    try:
                        os.read(self.wake_r, 4096)
                    except BlockingIOError:
                        pass
                    continue
                if fd != self.control.fileno():
                    continue
                got = receive(self.control)
                if got is None:
                    return  # children go on: whoever asked has gone, they have not
                req, fds = json.loads(got[0].decode()), got[1]
                try:
                    if len(fds) == 3:
                        self.spawn(req, fds)
                    elif len(fds) == 1 and 'preload' in req:
                        self.fork_server(req, fds[0])
                    else:
                        self.send(id=req['id'], error='descriptors did not arrive')
                finally:
                    for have in fds:
                        os.close(have)
            self.reap()
            if not self.children and not self.forks and time.monotonic() - self.last > self.idle:
                return
            if not self.poll.poll(0):
                self.prepare()


def streams():
    """The standard streams of a child, made before it is there: they are what its descriptors 0 to 2 will be."""
    return (
        io.TextIOWrapper(open(0, 'rb', closefd=False), encoding='utf-8', errors='surrogateescape'),
        io.TextIOWrapper(open(1, 'wb', closefd=False), encoding='utf-8', errors='surrogateescape'),
        io.TextIOWrapper(open(2, 'wb', closefd=False), encoding='utf-8', errors='backslashreplace', line_buffering=True),
    )


def today():
    """The host as it is now, in place of what the server read earlier."""
    tz = os.environ.pop('TZ', None)
    time.tzset()  # reads the zone's file again where it is not the variable's
    if tz is not None:
        os.environ['TZ'] = tz
        time.tzset()
    platform = sys.modules.get('platform')
    if platform is not None:  # the host's name, and its release
        for name, empty in (('_uname_cache', None), ('_os_release_cache', None), ('_platform_cache', {})):
            if hasattr(platform, name):
                setattr(platform, name, empty)


def surroundings(req):
    """Umask, working directory and limits of the sub-task."""
    if req['umask'] >= 0:
        os.umask(req['umask'])
    for cwd in (req['cwd'] or os.path.expanduser('~'), '/'):
        try:
            os.chdir(cwd)
            break
        except OSError:
            pass
    if req['memory'] or req['nofile']:
        import resource
        if req['memory']:
            resource.setrlimit(resource.RLIMIT_AS, (req['memory'], req['memory']))
        if req['nofile']:
            _soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
            try:
                resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, req['nofile']), hard))
            except ValueError:
                pass


def search_path(req, base):
    """The module's own files first, then the core's."""
    extra = req['extra']
    sys.argv = [req['path']]
    sys.path.insert(0, extra)
    if req.get('isolate'):
        # The module brings files of its own in place of the core's: nothing imported before may stay.
        for name in list(sys.modules):
            if name == 'ansible' or name.startswith('ansible.'):
                del sys.modules[name]
        return
    for name in req['packages']:
        package = sys.modules.get(name)
        if package is not None:
            package.__path__.insert(0, os.path.join(extra, *name.split('.')))


def run(req, code):
    gc.enable()
    status = 0
    try:
        main(req, code)
    except SystemExit as ex:
        status = exit_status(ex)
    except BaseException:
        import traceback
        traceback.print_exc()
        status = 1
    finish()
    return status


def exit_status(ex):
    if ex.code is None:
        return 0
    if isinstance(ex.code, int):
        return ex.code
    sys.stderr.write('%s\n' % (ex.code,))
    return 1


FINALIZED = []  # kept, so that no finalizer runs twice


def flush_file(file: io.IOBase) -> None:
    if file.writable() and file.seekable():  # a pipe might block
        file.flush()


def finalize() -> None:
    """Flushes the files that the task left open, and runs the finalizers of its objects. Those of the server are frozen and not listed."""
    objects = gc.get_objects()
    classes = {cls for cls in set(map(type, objects))  # finalizers in C only free what the kernel frees, too
               if hasattr(cls, '__del__') and (isinstance(cls.__del__, types.FunctionType) or issubclass(cls, io.IOBase))}
    if not classes:
        return
    FINALIZED.extend(x for x in objects if type(x) in classes)
    flushes = [(flush_file, x) for x in FINALIZED if type(x).__module__ == '_io']
    finalizers = [(type(x).__del__, x) for x in FINALIZED if type(x).__module__ != '_io' and x is not sys.stdout and x is not sys.stderr]
    if threading.active_count() > 1:  # a daemon thread may still use them
        finalizers = []
    for call, x in flushes + finalizers + flushes:
        try:
            call(x)
        except Exception:  # the interpreter goes on, too
            pass


def finish():
    """What an interpreter does before it goes, without tearing down what the server imported."""
    try:
        threading._shutdown()
    except BaseException:
        pass
    try:
        atexit._run_exitfuncs()
    except BaseException:
        pass
    try:
        finalize()
    except BaseException:
        pass
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except BaseException:
            pass


def main(req, code):
    args = req['args'].encode()
    if PRELOAD[0] not in sys.modules:
        __import__(PRELOAD[0])
    basic = sys.modules[PRELOAD[0]]
    basic._ANSIBLE_ARGS = args
    if hasattr(basic, '_ANSIBLE_PROFILE'):
        basic._ANSIBLE_PROFILE = req['profile']
    if req.get('hide'):
        hide = {}
        exec(req['hide']['source'], hide)
        hide['hide'](basic, req['hide'])
    if req.get('replay'):
        replay = {}
        exec(req['replay']['source'], replay)
        replay['replay'](req['replay']['path'], req['replay']['count'])
    if req['logged']:  # by the agent, before it left the task to us
        basic.AnsibleModule._log_invocation = lambda self: None
    extra, fqn = req['extra'], req['fqn']
    if code is None:
        loader = None
        try:
            from ansible.module_utils._internal._ansiballz import _loader as loader
        except ImportError:
            pass
        if loader is not None:
            more = {'secrets': frozenset()} if 'secrets' in loader.run_module.__code__.co_varnames else {}  # 2.22
            loader.run_module(json_params=args, profile=req['profile'], module_fqn=fqn, modlib_path=extra, extensions={}, **more)
            return
        import runpy
        runpy.run_module(mod_name=fqn, init_globals=dict(_module_fqn=fqn, _modlib_path=extra), run_name='__main__', alter_sys=True)
        return
    try:
        exec(code, sys.modules['__main__'].__dict__)
        if hasattr(basic, '_ANSIBLE_PROFILE'):
            raise RuntimeError('New-style module did not handle its own exit.')
    except Exception as ex:
        loader = sys.modules.get('ansible.module_utils._internal._ansiballz._loader')  # imported at the start where there is one
        if loader is None:
            raise
        loader._handle_exception(ex, req['profile'])


def new_main(fqn: str, path: str, extra: str) -> dict:
    """Makes __main__ the way `python -m` would, so that a module that respawns itself finds its source."""
    loader = SourceFileLoader(fqn, path)
    spec = ModuleSpec(fqn, loader, origin=path)
    spec.has_location = True
    module = types.ModuleType('__main__')
    module.__dict__.update(
        __file__=path, __loader__=loader, __spec__=spec, __cached__=None,
        __package__=fqn.rpartition('.')[0], __doc__=None, __builtins__=__builtins__,
        _module_fqn=fqn, _modlib_path=extra,
    )
    sys.modules['__main__'] = module
    return module.__dict__


def start():
    base, idle = sys.argv[1], float(sys.argv[2])
    control = _socket.socket(fileno=CONTROL_FD)
    os.set_inheritable(CONTROL_FD, False)
    here = os.path.dirname(os.path.realpath(__file__))
    sys.path = [p for p in sys.path if p not in ('', '.', here)]
    sys.path.insert(0, base)
    gc.disable()
    imported = Imports(base)
    files = imported.load(PRELOAD)
    __import__(PRELOAD[0])  # if it failed: the reason, on stderr
    bound = {}
    with open(os.path.join(here, 'bound.py')) as source:
        exec(source.read(), bound)
    bound['bound'](sys.modules[PRELOAD[0]].AnsibleModule)
    rehearse()
    if os.geteuid() == 0:
        release = {}
        with open(os.path.join(here, 'release.py')) as source:
            exec(source.read(), release)
        release['make_way'](os.getppid())
    server = Server(control, base, idle, imported)
    server.settle()
    server.send(**files)
    server.send(ready=True, version='%d.%d.%d' % sys.version_info[:3])
    server.serve()
    server.end()


if __name__ == '__main__':
    start()
