# The helper process that runs Python plugins. Frames
# (4 bytes of length, big endian, then JSON) come on descriptor 3 and go out on
# descriptor 4; see doc.go for what they hold. ansible-core's private
# API is reached through core (adapter.py).
import base64
import collections.abc as abc
import contextlib
import contextvars
import datetime
import gc
import importlib
import itertools
import json
import os
import socket
import struct
import sys
import threading
from collections import ChainMap
from typing import Any

MAX_FRAME = 64 << 20
MAX_DEPTH = 200


class Gone(Exception):
    """The controller went away."""


class Turn:
    """The right to ask the controller, which one of the threads of a call has at a time."""

    def __init__(self, outer=None):
        self.lock, self.outer, self.over = threading.RLock(), outer, False

    def take(self):
        """Waits for the turn, and returns the lock to release. A thread may outlive a nested call."""
        self.lock.acquire()
        if not self.over:
            return self.lock
        self.lock.release()
        return self.outer.take()


class Channel:
    nested = None  # answers a call that the controller makes while it works out an answer
    forks_worker = False  # the process that is being forked gets a channel of its own

    def __init__(self):
        for descriptor in 3, 4, 5:
            os.set_inheritable(descriptor, False)
        self.attach(os.fdopen(3, 'rb'), os.fdopen(4, 'wb'))

    def attach(self, inp, out):
        self.inp, self.out = inp, out
        self.writing, self.outermost = threading.RLock(), Turn()

    def turn(self):
        return getattr(threading.current_thread(), 'turn_to_ask', None) or self.outermost

    def _take(self, n):
        data = self.inp.read(n)
        if len(data) != n:
            raise Gone()
        return data

    def receive(self):
        while True:
            (n,) = struct.unpack('>I', self._take(4))
            if n > MAX_FRAME:
                raise Gone()
            data = self._take(n)
            if not data.startswith(b'#'):
                break
            kept[int.from_bytes(data[1:9], 'big')] = Kept(data[9:])
        frame = json.loads(data)
        if '~keep_only' in frame:
            for number in kept.keys() - frame.pop('~keep_only'):
                del kept[number]
        return core.take_secrets(frame)

    def send(self, frame):
        data = json.dumps(core.give_secrets(frame)).encode('ascii')
        if len(data) > MAX_FRAME:
            data = json.dumps({'error': [{'class': 'ValueError', 'msg': 'the result of the plugin exceeds 64 MiB'}]}).encode('ascii')
        with self.writing:
            self.out.write(struct.pack('>I', len(data)) + data)
            self.out.flush()

    def exchange(self, question):
        """Returns the frame that answers a question. The caller has the turn."""
        self.send(question)
        while 'op' in (answer := self.receive()):
            self.send(self.answer_nested(answer))
        if 'own' in answer:
            guard.learn(answer.get('value'), answer['own'], question.get('name'))
        elif 'foreign' in answer:
            guard.learn(answer['foreign'][0], [], answer['foreign'][1])
        elif question['ask'] == 'ref' and question['name'] is None and 'value' in answer:
            guard.learn_own(answer['value'])
        return answer

    def answer_nested(self, call):
        """Only the threads that a nested call starts may ask during it: the controller answers for that call."""
        thread, inner = threading.current_thread(), Turn(self.turn())
        thread.turn_to_ask = inner
        try:
            return self.nested(call)
        finally:
            with inner.lock:
                thread.turn_to_ask, inner.over = inner.outer, True

    def ask(self, what, **more):
        """Asks the controller while a call goes on. The result is MISSING for a variable that nobody set."""
        watching = sys.getprofile()
        sys.setprofile(None)
        lock = self.turn().take()
        try:
            answer = self.exchange(dict(more, ask=what))
            if answer.get('unreachable'):
                from ansible.errors import AnsibleConnectionFailure
                raise AnsibleConnectionFailure(answer['error'])
            if 'error' in answer:
                raise AnsibleError(answer['error'])
            if 'missing' in answer:
                return MISSING
            Ref.variable = more.get('name')
            return decode(answer.get('value'))
        finally:
            lock.release()
            sys.setprofile(watching)

    def share(self):
        """Lets the threads and the forks of plugins ask.

        A fork asks through its parent. So it cannot leave half a frame if it is killed, and the parent's guard learns of the
        hosts' texts that the fork may pass on to it.
        """
        start, forking, relayed = threading.Thread.start, threading.local(), set()

        def start_in_turn(thread):
            thread.turn_to_ask = self.turn()
            start(thread)

        def before():
            forking.ends = None
            if not self.forks_worker:
                ends = socket.socketpair()
                for end in ends:
                    end.settimeout(None)  # a plugin may have set a default
                forking.lock = self.turn().take()  # the fork must not begin in the middle of a frame or of a nested call
                self.writing.acquire()
                forking.ends = ends

        def in_parent():
            if forking.ends:
                ours, theirs = forking.ends
                theirs.close()
                relayed.add(ours)
                self.writing.release()
                forking.lock.release()
                threading.Thread(target=relay, args=(ours,), daemon=True).start()

        def in_child():
            if forking.ends:
                ours, theirs = forking.ends
                for end in self.inp, self.out, ours, *relayed:
                    end.close()
                relayed.clear()
                threading.current_thread().turn_to_ask = None
                descriptor = theirs.detach()
                self.attach(os.fdopen(descriptor, 'rb'), os.fdopen(os.dup(descriptor), 'wb'))

        def relay(end):
            with end, contextlib.suppress(Gone, OSError, struct.error):  # the fork has ended
                while True:
                    (n,) = struct.unpack('>I', read(end, 4))
                    frame = json.loads(read(end, n))
                    if 'ask' not in frame:
                        self.send(frame)
                        continue
                    lock = self.turn().take()
                    try:
                        data = json.dumps(self.exchange(dict(frame, relayed=True))).encode('ascii')
                    finally:
                        lock.release()
                    end.sendall(struct.pack('>I', len(data)) + data)
            relayed.discard(end)

        def read(end, n):
            data = bytearray()
            while len(data) < n:
                if not (more := end.recv(n - len(data))):
                    raise Gone()
                data += more
            return data

        threading.Thread.start = start_in_turn
        os.register_at_fork(before=before, after_in_parent=in_parent, after_in_child=in_child)

    def decrypt(self, data):
        return self.ask('decrypt', data=base64.b64encode(data).decode('ascii'))


MISSING = object()


def tagged(name, value):
    return {'~': name, 'v': value}


def encode(v: Any, depth: int = 0, keep: Any = None) -> Any:
    """The JSON of a value; keep may encode it otherwise, or return None."""
    if depth > MAX_DEPTH:
        raise ValueError('the value is nested too deeply')
    if v is None or v is True or v is False:
        return v
    kept = keep(v) if keep else None
    if kept is not None:
        return kept
    if isinstance(v, str):
        return str.__str__(v)
    if isinstance(v, int):
        return int(v)
    if isinstance(v, float):
        return float(v)
    if is_marker(v):
        return marker(v)
    if isinstance(v, (bytes, bytearray)):
        return tagged('bytes', base64.b64encode(bytes(v)).decode('ascii'))
    if isinstance(v, datetime.datetime):
        name = v.tzname() or 'UTC'
        if v.utcoffset() is not None and not isinstance(v.tzinfo, datetime.timezone):
            return tagged('datetime', '%s %s\n%r' % (v.isoformat(), name, v.tzinfo))
        return tagged('datetime', v.isoformat() + ('' if name.startswith('UTC') else ' ' + name))
    if isinstance(v, datetime.date):
        return tagged('date', v.isoformat())
    if isinstance(v, datetime.time):
        return tagged('time', v.isoformat())
    if isinstance(v, datetime.timedelta):
        return tagged('timedelta', v // datetime.timedelta.resolution)
    if isinstance(v, datetime.timezone):
        return tagged('timezone', int(v.utcoffset(None).total_seconds()))
    if isinstance(v, abc.Mapping):
        if all(isinstance(k, str) and (keep is not tags or tags(k) is None) for k in v) and '~' not in v:
            return {str.__str__(k): encode(v[k], depth + 1, keep) for k in v}
        return tagged('dict', [[encode(k, depth + 1, keep), encode(v[k], depth + 1, keep)] for k in v])
    if isinstance(v, tuple):
        return tagged('tuple', [encode(i, depth + 1, keep) for i in v])
    if isinstance(v, (set, frozenset)):
        return tagged('set', [encode(i, depth + 1, keep) for i in v])
    if isinstance(v, (abc.Sequence, abc.Iterator, abc.KeysView, abc.ValuesView, abc.ItemsView)):
        return [encode(i, depth + 1, keep) for i in v]
    if type(v).__name__ == 'EncryptedString':
        return str(v)
    if (shown := core.summary_as_data(v)) is not None:
        return encode(shown, depth + 1, keep)
    raise TypeError('Type %r is unsupported for variable storage.' % type(v).__name__)


class LibraryZone(datetime.tzinfo):
    """A library's own kind of time zone, such as dateutil's tzlocal(), at the offset of one time."""

    def __init__(self, offset, name, shown):
        self.offset, self.name, self.shown = offset, name, shown

    def __getinitargs__(self):  # for copy and pickle
        return self.offset, self.name, self.shown

    def __repr__(self):
        return self.shown

    def utcoffset(self, when):
        return self.offset

    def dst(self, when):
        return datetime.timedelta(0)

    def tzname(self, when):
        return self.name


def decode(v: Any, first_ref: int = 0) -> Any:
    """The value of JSON. The references in a kept value count from first_ref."""
    if isinstance(v, list):
        return [decode(i, first_ref) for i in v]
    if not isinstance(v, dict):
        return v if core.tagged or not isinstance(v, str) else core.literal(v)
    if '~' not in v:
        return {k: decode(i, first_ref) for k, i in v.items()}
    kind, inner = v['~'], v.get('v')
    if kind == 'template':
        return trusted(inner)
    if kind == 'bytes':
        return base64.b64decode(inner)
    if kind == 'datetime':
        text, _, name = inner.partition(' ')
        name, _, shown = name.partition('\n')
        when = datetime.datetime.fromisoformat(text)
        if shown:
            return when.replace(tzinfo=LibraryZone(when.utcoffset(), name, shown))
        return when.replace(tzinfo=datetime.timezone(when.utcoffset(), name)) if name else when
    if kind == 'date':
        return datetime.date.fromisoformat(inner)
    if kind == 'time':
        return datetime.time.fromisoformat(inner)
    if kind == 'timedelta':
        return datetime.timedelta(microseconds=inner)
    if kind == 'timezone':
        return datetime.timezone(datetime.timedelta(seconds=inner))
    if kind == 'dict':
        return {decode(k, first_ref): decode(i, first_ref) for k, i in inner}
    if kind == 'tuple':
        return tuple(decode(i, first_ref) for i in inner)
    if kind == 'set':
        return set(decode(i) for i in inner)
    if kind == 'float':
        return float(inner)
    if kind == 'undefined':
        return core.undefined(inner, v.get('failed'))
    if kind == 'kept':
        return kept[inner].copy(v['first_ref'])
    if kind == 'ref':
        return of_task(kind, first_ref + inner, v)
    if kind in ('decrypted', 'hostvars', 'omit', 'task'):
        return of_task(kind, inner, v)
    if kind == 'vault':
        return core.encrypted(inner)
    raise ValueError('unknown value kind %r' % kind)


def trusted(text):
    """What the operator wrote: it may hold templates, and be an expression."""
    return core.trusted(text)


class Encoded:
    """A value that encode has made already."""

    def __init__(self, json):
        self.json = json


def is_marker(v):
    return Undefined is not None and isinstance(v, Undefined)


def marker(v):
    return tagged('undefined', core.hint(v))


# The exceptions that do something other than fail a task. See endings in answer.go.
ENDINGS = {'AnsibleConnectionFailure': 'unreachable', 'AnsibleActionSkip': 'skipped', 'SystemExit': 'exited'}


def report(ex):
    """An exception and what caused it, outermost first."""
    out = []
    while ex is not None and len(out) < 10:
        msg, help_text = core.error_text(ex)
        cause = ex.__cause__ or getattr(ex, 'orig_exc', None)
        if not isinstance(msg, str) or not isinstance(ex, AnsibleError):
            msg = str(ex) or type(ex).__name__
        out.append({'class': type(ex).__name__, 'msg': str.__str__(msg), 'help': help_text, 'confidential': core.confidential(ex),
                    'ending': next((ENDINGS[kind.__name__] for kind in type(ex).__mro__ if kind.__name__ in ENDINGS), '')})
        out[-1]['during'] = cause is None and ex.__context__ is not None and not ex.__suppress_context__
        if core.tagged and cause is not None and ex.__cause__ is None:
            Display().warning('The `orig_exc` argument to `%s` was given without using `raise ... from orig_exc`.' % type(ex).__name__)
        ex = cause
    return out


class Helper:
    def __init__(self, channel):
        self.channel = channel
        self.state = None  # of a worker
        self.loaded = []  # by a worker, since its last answer
        self.warm = set()
        self.functions = {}
        self.action = None
        self.has_forked = False
        self.inventory = None
        self.variables = None
        self.facts = None
        self.dirs = set()

    def answer(self, frame):
        guard.begin(frame)
        try:
            out = self.outcome(frame)
        finally:
            refused = guard.end()
        out = refused or out
        if self.state is not None and frame['op'] != 'reset':
            self.state.known = self.state.known and frame['op'] in ('filter', 'test', 'lookup')
            out['state'] = self.state.verdict()
            if out['state'] == 'unknown':
                out.update(self.loaded_since())
        return out

    def answer_nested(self, frame):
        """Answers a call while another one waits for a variable."""
        with guard.suspended():
            return contextvars.Context().run(self.answer, frame)

    def do_reap(self, frame):
        for pid in frame['reap']:
            with contextlib.suppress(ChildProcessError):
                os.waitpid(pid, 0)

    def do_fork(self, frame):
        """Forks a worker, which talks on the socket that the controller has sent."""
        with socket.socket(fileno=os.dup(5)) as control:
            (fd,) = socket.recv_fds(control, 1, 1)[1]
        try:
            self.do_reap(frame)
            for name in frame['warm']:
                self.warm.add(name)
                with contextlib.suppress(Exception):  # the worker that needs it reports the error
                    self.load(*name.split(' ', 1))
            if self.action is not None and self.has_forked:  # or the workers of all hosts would each parse it
                with contextlib.suppress(Exception, SystemExit):  # as above
                    command_options()
            for value in kept.values():
                value.prepare()
            self.has_forked = True
            sys.stdout.flush()
            gc.freeze()  # a collection in the worker would copy every page
            with replaced(self.channel, 'forks_worker', True):
                pid = os.fork()
            if pid:
                return pid
            os.close(5)
            os.dup2(fd, 3, inheritable=False)
            os.dup2(fd, 4, inheritable=False)
        finally:
            os.close(fd)
        try:
            guard.pid, self.state, self.modules = os.getpid(), State(), len(sys.modules)  # a set of them would copy many pages
            serve(self)
        finally:
            os._exit(0)

    def do_reset(self, frame):
        return self.state.reset()

    def load(self, kind, name):
        """Loads what a worker had to load, so that later workers have it."""
        if kind == 'module':
            importlib.import_module(name)
        elif kind in ('filter', 'test'):
            self.function(kind, name)
        elif kind == 'bridge':
            self.action = self.action or bridge(self.channel)
        elif kind == 'options':
            command_options()
        elif kind in ('connection', 'shell', 'become'):
            prepare_plugin(kind, name)
        else:
            getattr(loading, kind + '_loader').get(name, class_only=True)

    def loaded_since(self):
        """The plugins and libraries that this worker has loaded and its helper has not."""
        libraries = tuple(p + '/' for p in sys.path if os.path.basename(p).startswith(('python3', 'lib-dynload', 'site-packages', 'dist-packages')))
        fresh = list(itertools.islice(reversed(sys.modules), max(len(sys.modules) - self.modules, 0)))[::-1]
        self.modules = len(sys.modules)
        names, self.loaded = self.loaded, []
        names += ['module ' + name for name in fresh if str(getattr(sys.modules[name], '__file__', '')).startswith(libraries)
                  and not name.startswith(('ansible.plugins.', 'ansible_collections'))]
        return {'loaded': names, 'late': self.warm.issuperset(names)}

    def outcome(self, frame):
        try:
            out = getattr(self, 'do_' + frame['op'])(frame)
            return {'value': out.json if isinstance(out, Encoded) else encode(out, keep=tags if frame.get('view') else None)}
        except Gone:
            raise
        except (Exception, SystemExit) as ex:  # a plugin may raise anything
            source = getattr(ex, 'source', None)
            if is_marker(source):
                return {'undefined': marker(source)['v']}
            if Undefined is not None and isinstance(ex, UndefinedError):
                return {'undefined': str(ex)}
            chain = report(ex)
            if not core.tagged and frame['op'] in ('lookup', 'filter', 'test') and not isinstance(ex, SystemExit):
                chain = [{**link, 'ending': ''} for link in chain]  # before 2.19, these only fail the task
            return {'error': chain}

    def do_dirs(self, frame):
        for d in frame['dirs']:
            if d not in self.dirs:
                self.dirs.add(d)
                loading.add_all_plugin_dirs(d)
                self.functions.clear()

    @staticmethod
    def loader(kind):
        return {'filter': loading.filter_loader, 'test': loading.test_loader, 'lookup': loading.lookup_loader}[kind]

    def instance(self, kind, name):
        try:
            return self.loader(kind).get(name)
        except KeyError:
            return None

    def do_find(self, frame):
        kind = frame['kind']
        if kind == 'lookup':
            found = self.loader(kind).get(frame['name'], class_only=True)
        else:
            found = self.function(kind, frame['name'])
        if found is None:
            return {'found': False}
        return {
            'found': True,
            'builtin': str(getattr(found, 'ansible_name', '')).startswith('ansible.builtin.'),
            'name': getattr(found, 'ansible_name', None) or frame['name'],
            'markers': bool(getattr(found, 'accept_args_markers', False)),
            'context': passes(getattr(found, 'j2_function', None)) == 'context',
        }

    def do_sources(self, frame):
        """The files of the modules that a filter runs, its own first, and where libraries are looked for."""
        import site
        own = getattr(self.function('filter', frame['name']).j2_function, '__module__', None) == frame['modules'][0]
        return {
            'files': [getattr(sys.modules.get(name), '__file__', None) for name in frame['modules'] if own],
            'path': [*sys.path, site.getusersitepackages()],
        }

    def function(self, kind, name):
        if (kind, name) not in self.functions:
            found = self.instance(kind, name)
            if found is None:
                return None
            self.functions[kind, name] = found
        return self.functions[kind, name]

    def files(self, basedir=None):
        return new_loader(self.channel.ask, basedir)

    @contextlib.contextmanager
    def parsing(self):
        """A plugin has read context.CLIARGS for the first time in this process."""
        if self.state is not None:
            self.loaded.append('options all')
        with guard.trusting(), gate.opened():
            yield

    def templar(self, frame):
        loader = self.files(frame['basedir'])
        return loader, Templar(loader=loader, variables=Vars(self.channel))

    def invoke(self, frame, templar, plugin, root, call):
        """Calls a filter, test or lookup as a template does, and returns the encoded result."""
        def run():
            with core.markers(getattr(plugin, 'accept_lazy_markers', False)):
                out = call(*args, **kwargs)
                return list(out) if isinstance(out, (abc.Iterator, abc.ItemsView, abc.KeysView, abc.ValuesView, range)) else out

        with core.rendering(templar):  # markers of what is undefined can only be made in one
            Ref.variable = None
            args, kwargs = [argument(a) for a in frame['args']], {k: argument(v) for k, v in frame['kwargs'].items()}
            before = Snapshot([*args, *kwargs.values()]) if frame.get('changes') else None
            out = self.state.run(run, root, frame['watch'])
            with core.markers(True):
                result = encode(out, keep=tags)
                return Encoded({'result': result, 'changes': before.changes()} if before else result)

    def apply(self, kind, frame, finish=lambda out: out):
        plugin = self.function(kind, frame['name'])
        fn = getattr(plugin, 'j2_function', None)
        if fn is None:
            raise AnsibleError('The %s plugin %r was not found.' % (kind, frame['name']))
        _, templar = self.templar(frame)
        first = ()
        if wants := passes(fn):
            env = core.environment(templar)
            with core.rendering(templar):
                first = ({'environment': lambda: env, 'eval_context': lambda: EvalContext(env),
                          'context': lambda: context_of(env, templar.available_variables)}[wants](),)
        return self.invoke(frame, templar, plugin, fn, lambda *args, **kwargs: finish(fn(*first, *args, **kwargs)))

    def do_filter(self, frame):
        return self.apply('filter', frame)

    def do_test(self, frame):
        return self.apply('test', frame, lambda out: out if is_marker(out) or isinstance(out, bool) else {'type': repr(type(out)), 'truth': bool(out)})

    def do_lookup(self, frame):
        loader, templar = self.templar(frame)
        plugin = loading.lookup_loader.get(frame['name'], loader=loader, templar=templar)
        if plugin is None:
            raise AnsibleError('The lookup plugin %r was not found.' % frame['name'])

        def run(*terms, **kwargs):
            out = plugin.run(list(terms), variables=templar.available_variables, **kwargs)
            if isinstance(out, (str, bytes)) or not isinstance(out, abc.Sequence):
                raise TypeError('returned %s instead of %s' % (type(out), list))
            return out if isinstance(out, list) else list(out)

        return self.invoke(frame, templar, plugin, type(plugin), run)

    def do_setting(self, frame):
        kind, plugin = frame['kind'], frame['plugin']
        found = getattr(loading, kind + '_loader').get(plugin, class_only=True)  # which makes its options known
        if found is None:
            raise AnsibleError('Unable to load %s plugin %r.' % (kind, plugin))
        if frame['name'] not in settings.config.get_configuration_definitions(kind, plugin):
            return {'known': False}
        value, origin = settings.config.get_config_value_and_origin(
            frame['name'], plugin_type=kind, plugin_name=plugin, variables=ChainMap(Whole(self.channel), vars(settings)))
        return {'known': True, 'value': value, 'origin': origin}

    def do_wants(self, frame):
        return self.sources().wants(self, frame)

    def do_inventory(self, frame):
        return self.sources().read(self, frame)

    def do_vars(self, frame):
        if self.variables is None:
            self.variables = Variables(self.channel, self.files())
        return self.variables.read(frame)

    def sources(self):
        if self.inventory is None:
            self.inventory = Sources(self.channel)
        return self.inventory

    def do_cache(self, frame):
        if self.facts is None:
            self.facts = Facts(frame['name'])
        return self.facts.serve(frame)

    def do_raw_params(self, frame):
        return bool(getattr(loading.action_loader.get(frame['name'], class_only=True), 'supports_raw_params', False))

    def do_imports(self, frame):
        path = getattr(loading, frame['kind'] + '_loader').find_plugin(frame['name'])
        return [name for names in imported_modules(path) for name in names] if path else []

    def do_action(self, frame):
        if self.action is None:
            self.action = bridge(self.channel)
            self.loaded.append('bridge action')
        return self.action(self, frame)


def passes(function):
    """What Jinja gives a filter or test before its arguments, if anything."""
    return getattr(getattr(function, 'jinja_pass_arg', None), 'name', None)


def note_loads(helper):
    """Has a worker note the plugins that it loads."""
    def noting(kind, get):
        def wrapper(name, *args, **kwargs):
            if helper.state is not None:
                helper.loaded.append('%s %s' % (kind, name))
            return get(name, *args, **kwargs)
        return wrapper

    for kind in ('filter', 'test', 'lookup', 'action', 'shell', 'connection', 'become'):
        loader = getattr(loading, kind + '_loader')
        loader.get = noting(kind, loader.get)


def serve(helper):
    channel = helper.channel
    call = channel.receive()
    while True:
        answer = helper.answer(call)
        sys.stdout.flush()  # what plugins printed: this process ends by being killed
        with channel.outermost.lock:  # a thread that a plugin left behind must not ask between calls
            channel.send(answer)
            call = channel.receive()


def deprecation(msg, help_text, version, date, name, kind):
    """A deprecation for the controller. name and kind are those of the plugin that it comes from."""
    parts = name.split('.')
    collection, plugin = '.'.join(parts[:2]), parts[-1] if len(parts) > 2 else ''
    if kind and len(parts) == 1:  # a plugin outside collections
        collection, plugin = '', name
    return {'msg': str(msg), 'help': str(help_text or ''), 'version': str(version or ''), 'date': str(date or ''),
            'collection': collection, 'plugin': plugin, 'type': kind}


def quiet(channel):
    """Messages of plugins go to the controller, which shows them."""

    def warning(self, msg, formatted=False, help_text=None, **kwargs):
        channel.send({'note': 'warning', 'msg': str(msg), 'help': str(help_text or ''), 'about': kwargs.get('obj') is not None})

    def error_as_warning(self, msg, exception, help_text=None, **kwargs):
        chain = report(exception)
        if not msg:
            msg, chain = chain[0]['msg'], chain[1:]
        channel.send({'note': 'warning', 'msg': str(msg), 'help': str(help_text or ''), 'chain': chain})

    def deprecated(self, msg, version=None, removed=False, date=None, collection_name=None, deprecator=None, help_text=None, **kwargs):
        _skip_stackwalk = True  # whoever calls this is the one that deprecates
        if removed:
            raise AnsibleError(str(msg))
        said = deprecation(msg, help_text, version, date, *core.deprecator(deprecator, collection_name))
        channel.send({'note': 'deprecated', 'about': kwargs.get('obj') is not None, **said})

    def verbose(self, msg, host=None, caplevel=2):
        channel.send({'note': 'verbose', 'level': caplevel + 1, 'msg': str(msg) if host is None else '<%s> %s' % (host, msg)})

    def display(self, msg, color=None, stderr=False, screen_only=False, log_only=False, newline=True, **kwargs):
        if not stderr or log_only:
            return show(self, msg, color, stderr, screen_only, log_only, newline, **kwargs)
        sys.stdout.flush()
        text = msg.removesuffix('\n')
        ending = '\n' if newline or text != msg else ''
        once = sys._getframe(1).f_code.co_name in ('error', '_error')  # ansible-core shows an error once for all hosts
        channel.send({'note': 'stderr', 'once': once, 'msg': (core.colored(text, color) if color else text) + ending})

    show, Display.display = Display.display, display
    Display.warning = warning
    Display.error_as_warning = error_as_warning
    Display.deprecated = deprecated
    Display.verbose = verbose
    for n, name in enumerate(('v', 'vv', 'vvv', 'vvvv', 'vvvvv', 'vvvvvv')):
        setattr(Display, name, lambda self, msg, host=None, n=n: verbose(self, msg, host, n))


def main():
    channel = Channel()
    start = channel.receive()
    if start.get('path'):
        sys.path.insert(0, start['path'])
    names = globals()
    use_locale()
    core.import_with(disk_cache)
    from ansible import constants as settings
    from ansible.errors import AnsibleError
    from ansible.plugins import loader as loading
    from ansible.template import Templar
    from ansible.utils.display import Display
    from jinja2 import Undefined, UndefinedError
    from jinja2.nodes import EvalContext

    core.load()
    if start['fast'] and core.tagged:
        add_shortcuts(core.trusted('x'))
    names.update(AnsibleError=AnsibleError, settings=settings, loading=loading, Templar=Templar, Display=Display, Undefined=Undefined,
                 UndefinedError=UndefinedError, EvalContext=EvalContext, controller=channel)
    quiet(channel)
    Display().verbosity = start['verbosity']
    sys.path += [d for d in start.get('activated') or [] if d not in sys.path]
    loading.init_plugin_loader(start.get('collections') or [])
    for d in start.get('library') or []:
        if d not in settings.DEFAULT_MODULE_PATH:  # from --module-path
            loading.module_loader.add_directory(d)
    guard.roots = {normal(p) for p in [*sys.path, *(start.get('collections') or [])] if p.startswith('/')}
    state = {'__name__': '__main__'}
    exec(disk_cache.compile(start['state'], '<string>'), state)
    names['State'] = state['State']
    adapt(channel)
    guard.watch_forks()
    channel.share()
    helper = Helper(channel)
    channel.nested = helper.answer_nested
    defer_command_line(channel.ask, helper.parsing)
    note_loads(helper)
    disk_cache.unwatched = guard.trusting
    imports_done()
    channel.send({'value': settings.DEFAULT_LOCAL_TMP})
    serve(helper)


# What filters, tests, lookups and actions see of a task: its variables, hostvars, and values that
# the controller renders when they are read (view.go).

class Ref:
    """A template or encrypted value in a list or dict. ansible-core's lazy containers resolve it."""

    variable = None  # that the value being decoded belongs to; None for an argument

    def __init__(self, number):
        self.number, self.variable = number, Ref.variable

    def resolve(self):
        self.value = controller.ask('ref', id=self.number, name=self.variable)  # for changes.py
        return self.value


class Variable:
    """A variable that the controller renders when ansible-core's templar comes upon it."""

    def __init__(self, source, name):
        self.source, self.name = source, name

    def resolve(self):
        return self.source.rendered(self.name)


class CurrentTask:
    """The variable _task. The controller computes a property when it is read."""

    def __init__(self, refs):
        self._refs = refs

    result = property(lambda self: self._refs['result'].resolve())
    loop_result = property(lambda self: self._refs['loop_result'].resolve())
    polymorphic_result = property(lambda self: self._refs['polymorphic_result'].resolve())


def of_task(kind, inner, whole):
    """Decodes the kinds of values that belong to a task."""
    if kind == 'ref':
        return Ref(inner) if core.tagged else Ref(inner).resolve()
    if kind == 'decrypted':
        return core.decrypted(inner, whole['from'])
    if kind == 'task':
        return CurrentTask({name: Ref(ref['v']) for name, ref in inner.items()})
    if kind == 'omit':
        return core.omit
    hosts = core.HostVars.__new__(core.HostVars)
    return hosts if inner is None else host_variables(inner)


def argument(encoded):
    """An argument of a plugin. A container that holds templates or markers is a lazy one."""
    v = decode(encoded)
    if core.tagged and isinstance(v, (Ref, dict, list, tuple)) and pending(encoded):
        return core.current_templar().template(v)
    return v


def pending(encoded):
    """Whether a value that has been decoded holds references or markers."""
    if not isinstance(encoded, dict):
        return isinstance(encoded, list) and any(map(pending, encoded))
    kind = encoded.get('~')
    if kind is None:
        return any(map(pending, encoded.values()))
    if kind == 'kept':
        return kept[encoded['v']].lazy
    return kind in ('ref', 'undefined') or (kind in ('dict', 'tuple') and pending(encoded['v']))


def tags(v):
    """Encodes what plain JSON would lose of a plugin's result."""
    kind = type(v)
    if kind in (str, int, dict, list) or not core.tagged:
        return None
    if core.is_only_trusted(v):
        return tagged('template', str.__str__(v))
    if isinstance(v, str):
        if (ciphertext := core.decrypted_from(v)) is not None:
            return {'~': 'decrypted', 'v': str.__str__(v), 'from': ciphertext}
        if (tag := core.deprecation_of(v)) is not None and '{' not in v:  # a template must keep its trust
            said = deprecation(tag.msg, tag.help_text, tag.version, tag.date, *core.deprecator(tag.deprecator, None))
            return {**tagged('deprecated', str.__str__(v)), **said}
        return tagged('template', str.__str__(v)) if core.is_trusted(v) else None
    if kind is Ref:
        return tagged('ref', v.number)
    if kind is core.Encrypted:
        return tags(core.decrypt(v))
    if v is core.omit:
        return tagged('omit', None)
    if core.current_templar() is None:
        return None
    if kind is core.HostVars:
        return tagged('hostvars', None)
    if kind is core.HostVarsVars and isinstance((owner := core.host_of(v))[1], Rendered):
        return tagged('hostvars', owner[0])
    if isinstance(v, core.Lazy) and not isinstance(v, tuple):  # what the plugin did not read stays unrendered
        raw = core.unrendered(v)
        if isinstance(v, dict):
            return encode({k: e if needs_no_reading(e) else v[k] for k, e in raw.items()}, keep=tags)
        return encode([e if needs_no_reading(e) else v[i] for i, e in enumerate(raw)], keep=tags)
    return None


def needs_no_reading(item, depth=0):
    """Whether an item of a lazy container is encoded the same without being read, which would wrap each list and dict in it."""
    kind = type(item)
    if kind is dict or kind is list:
        return depth < MAX_DEPTH and all(needs_no_reading(e, depth + 1) for e in (item.values() if kind is dict else item))
    if core.is_only_trusted(item):
        return '{' not in item and item[:1] != '#'  # "#jinja2:" changes the delimiters
    return item is None or kind in (Ref, str, int, bool, float)


def context_of(env, variables):
    """The Jinja context of a filter or test."""
    return env.context_class(env, ChainMap(Layer(variables), env.globals), None, {}, globals=env.globals)


class Vars(dict):
    """The variables of the task or of a host as they were written. Each is fetched when it is read."""

    raw = True

    def __init__(self, channel, host='', of=None, special=('hostvars', 'vars')):
        """of has the arguments of get_vars. special are the variables that the controller does not list."""
        super().__init__()
        self._channel, self._host, self._of, self._special = channel, host, of, () if host else special
        self._names, self._has, self._rendered = None, {}, {}
        self._written = {}  # values that came together with the names
        self._tainted = set()  # names whose values hold text of a managed host
        self._edited = False  # then the controller's variables are no longer these

    def _question(self, what, **more):
        return self._channel.ask(what, host=self._host, of=self._of, **more)

    def _ask(self, name, **how):
        if name == 'vars' and name in self._special:  # what get_vars returns is serialized, and must not contain itself
            return self._without_vars() if self._of else self
        if name == 'hostvars' and name in self._special and not self._question('has', name=name):
            return of_task('hostvars', None, None)
        if self._of and name in ('hostvars', 'vars') and not self._question('has', name=name):
            return MISSING
        before = guard.reads
        v = self._question('variable', name=name, **how)
        if guard.reads != before:
            self._tainted.add(name)
        return v

    def _without_vars(self):
        inner = type(self)(self._channel, '', self._of, self._special[:-1])
        inner._written = self._written
        return inner

    def _fetch(self, name):
        if not self.raw or not core.tagged:
            return self._ask(name, whole=True)
        v = self._written[name] if name in self._written else self._ask(name, raw=True)
        if isinstance(v, str) and '{' in v and not name.startswith('ansible_'):
            guard.templates.add(str.__str__(v))
        return v

    def rendered(self, name):
        if name not in self._rendered:
            self._rendered[name] = self._ask(name)
        guard.reads += name in self._tainted
        return self._rendered[name]

    def _all(self):
        if self._names is None:
            self._names = dict.fromkeys([*self._question('names'), *self._special])
            if self._of and core.tagged and not self._written:  # a question for each variable is slower than ansible-core
                self._written = self._question('written', raw=True)
        return self._names

    def __contains__(self, name):
        if self._names is not None and (name in self._names or self._edited):
            return name in self._names
        if not isinstance(name, str):
            return False
        if name not in self._has:
            self._has[name] = name in self._special or self._question('has', name=name) is True
        return self._has[name]

    def __iter__(self):
        return iter(self._all())

    def __len__(self):
        return len(self._all())

    def __getitem__(self, name):
        if not dict.__contains__(self, name):
            v = self._fetch(name) if isinstance(name, str) and (not self._edited or name in self) else MISSING
            if v is MISSING:
                raise KeyError(name)
            dict.__setitem__(self, name, v)
        guard.reads += name in self._tainted
        return dict.__getitem__(self, name)

    def __setitem__(self, name, v):
        self._all()[name], self._edited = None, True
        dict.__setitem__(self, name, v)

    def __delitem__(self, name):
        del self._all()[name]
        self._edited = True
        dict.pop(self, name, None)

    def pop(self, name, *default):
        if name not in self:
            return dict.pop(self, name, *default)
        v = self[name]
        del self[name]
        return v

    def setdefault(self, name, default=None):
        if name not in self:
            self[name] = default
        return self[name]

    def update(self, *args, **kwargs):
        for k, v in dict(*args, **kwargs).items():
            self[k] = v

    def get(self, name, default=None):
        try:
            return self[name]
        except KeyError:
            return default

    def keys(self):
        return self._all().keys()

    def items(self):
        return abc.ItemsView(self)

    def values(self):
        return abc.ValuesView(self)

    def copy(self):
        new = type(self)(self._channel, self._host, self._of, self._special)
        dict.update(new, dict.items(self))
        new._names, new._edited, new._tainted = self._names and dict(self._names), self._edited, self._tainted
        return new

    __copy__ = copy

    def __deepcopy__(self, memo):
        new = memo[id(self)] = self.copy()
        dict.update(new, importlib.import_module('copy').deepcopy(dict(dict.items(self)), memo))
        return new

    def __reduce_ex__(self, protocol):
        return dict, (), None, None, iter(self.items())

    def __or__(self, other):
        new = self.copy()
        new.update(other)
        return new

    def __ror__(self, other):
        new = self.copy()
        new.update({k: v for k, v in other.items() if k not in self})
        return new

    def __ior__(self, other):
        self.update(other)
        return self

    def __eq__(self, other):
        return self is other or isinstance(other, abc.Mapping) and len(self) == len(other) and dict(self.items()) == other

    def __ne__(self, other):
        return not self == other

    def __repr__(self):
        return repr({k: self[k] for k in self if k != 'vars'})

    def __bool__(self):
        return True


class Whole(Vars):
    """The variables of the task, each rendered all through."""

    raw = False


class Rendered(abc.Mapping):
    """Variables for a templar, which has the controller render them."""

    def __init__(self, source):
        self.source = source

    def __getitem__(self, name):
        if not isinstance(name, str) or self.source.rendered(name) is MISSING:
            raise KeyError(name)
        return Variable(self.source, name) if core.tagged else self.source[name]

    def __contains__(self, name):
        return name in self.source

    def __reduce__(self):
        return dict, (self.source,)

    def __deepcopy__(self, memo):
        return self

    def __iter__(self):
        return iter(self.source)

    def __len__(self):
        return len(self.source)


class Layer(abc.Mapping):
    """Variables as a template reads them. Once a plugin has changed or added any, Python renders them."""

    def __init__(self, source):
        self.source, self.values_read = source, {}
        self.templar = core.current_templar()

    def _read(self, name):
        source = self.source
        if self.templar is None:
            return source.get(name, MISSING)
        if isinstance(source, Rendered):
            source = source.source
        elif source._edited or self.templar.available_variables is not source or isinstance(dict.get(source, name), (dict, list)):
            return source.get(name, MISSING)
        return source.rendered(name)

    def __getitem__(self, name):
        v = self._read(name) if isinstance(name, str) else MISSING
        if v is MISSING:
            raise KeyError(name)
        if isinstance(v, Vars):
            return Layer(v)
        if name not in self.values_read:
            self.values_read[name] = self.templar.template(v) if self.templar else v
        return self.values_read[name]

    def __contains__(self, name):
        return isinstance(name, str) and self._read(name) is not MISSING

    def __iter__(self):
        return iter(self.source)

    def __len__(self):
        return len(self.source)

    def __bool__(self):
        return True


def host_variables(host):
    if not core.tagged:
        return Whole(controller, host)
    return core.HostVarsVars(Rendered(Vars(controller, host)), loader=None, host=host)


def variable_manager():
    """The variable manager of the call that is going on."""
    def variables(of, hostvars):
        in_play = of['play'] or of.get('task')
        return Vars(controller, '', of, ('hostvars',) * bool(hostvars) + ('vars',) * bool(in_play))

    call = guard.frame
    if 'manager' not in call:
        call.setdefault('manager', task_manager(controller.ask, new_loader(controller.ask, call.get('basedir')), variables, variable_manager))
    return call['manager']


def adapt_hostvars(channel):
    """Has ansible-core's own class for hostvars ask the controller."""
    HostVars = core.HostVars

    def known(self, host):
        return isinstance(host, str) and host != '' and channel.ask('known', name=str.__str__(host))

    def entry(make):
        return lambda self, host_name: make(str.__str__(host_name)) if host_name in self else core.undefined('hostvars[%r]' % (host_name,))

    HostVars.__contains__ = known
    HostVars.__iter__ = lambda self: iter(channel.ask('hosts'))
    HostVars.__len__ = lambda self: len(channel.ask('hosts'))
    HostVars.__getitem__ = entry(host_variables)
    HostVars.raw_get = entry(lambda host: Vars(channel, host))
    core.give_hostvars(variable_manager)


def adapt(channel):
    """Makes ansible-core's templating work with the classes above."""
    adapt_hostvars(channel)
    core.decrypt_values_with(channel.decrypt)
    if not core.tagged:
        return

    def layer(mapping):
        if isinstance(mapping, Layer):
            return mapping
        return Layer(mapping) if isinstance(mapping, (Vars, Rendered)) else None

    def guarded(template, compiled):
        """A variable whose template reads a host's text is that host's for the guard, as if the controller had rendered it."""
        if template not in guard.templates:
            return compiled

        def render(variables):
            before = guard.reads
            out = compiled(variables)
            if guard.reads != before and isinstance(out, str):
                guard.learn(str.__str__(out), [], '')
            return out
        return render

    core.hook_templating({Ref: Ref.resolve, Variable: Variable.resolve, Vars: lambda v: dict(v.items())}, layer, guarded)
