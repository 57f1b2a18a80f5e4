

# The guard: a managed host must never choose which files the controller reads
# or which commands it runs. While a call holds text of a host, an audit hook sees
# every file that the plugin opens and every command that it runs.
import re
import threading

# Modules that run what others name: the texts in them say nothing.
RUNNERS = frozenset(('__main__', 'os', 'subprocess', 'pty', 'shutil', 'multiprocessing.util'))


class Refused(Exception):
    """Ends what the plugin was doing. Whatever the plugin makes of it, the controller gets a refusal."""


class Guard(FileRules, CommandRules):
    def __init__(self):
        self.pid = os.getpid()
        self.number = 0
        self.armed = False
        self.pipe = None
        self.core = threading.local()
        self.lock = threading.Lock()
        self.code = {}
        self.calls = 0
        self.refusals = {}  # the first of each call
        self.reads = 0  # how often text of a host was read
        self.templates = set()  # of variables that plugins were given unrendered
        self.roots = set()  # of libraries

    def begin(self, frame):
        """A call begins. It is watched when the controller says which of its texts are the operator's."""
        self.number = self.calls = self.calls + 1
        self.armed = False
        self.given = [v for k in ('args', 'kwargs') for v in values(frame.get(k))]
        self.frame = frame
        if 'own' in frame:
            self.learn(self.given, frame['own'])

    def end(self):
        """The call is over. Returns the first refusal."""
        if os.getpid() != self.pid:
            os._exit(1)  # a process that the plugin forked and that failed
        if not self.armed:
            return None
        self.armed = False
        data = b''
        with contextlib.suppress(BlockingIOError):
            while more := os.read(self.pipe[0], 1 << 16):
                data += more
        for line in data.splitlines():
            refused = json.loads(line)
            self.refusals.setdefault(refused.pop('call'), refused)
        if self.number not in self.refusals:
            return None
        sys.path[:] = self.libraries  # it may have got what it did not get to use
        return {'refused': self.refusals.pop(self.number)}

    @contextlib.contextmanager
    def suspended(self):
        """Another call runs in the middle of this one."""
        outer = {k: v for k, v in vars(self).items() if k not in ('pipe', 'calls', 'reads')}
        trusting, self.core.on = getattr(self.core, 'on', False), False
        try:
            yield
        finally:
            vars(self).update(outer)
            self.core.on = trusting

    def learn_own(self, value):
        """A part of an argument was rendered, and holds no text of a host."""
        if self.armed:
            self.pending.append((None, list(strings(value)), None))
        else:
            self.given.append(value)

    def learn(self, value, own, variable=None):
        """Text of a host came: value holds it, among the operator's own."""
        self.reads += 1
        if not self.armed:
            self._arm()
        self.pending.append((value, own, variable))

    def _arm(self):
        if self.pipe is None:
            self.pipe = os.pipe()
            for fd in self.pipe:
                os.set_blocking(fd, False)
            os.register_at_fork(after_in_child=self._in_child)
            sys.addaudithook(lambda event, args: event in EVENTS and self._event(event, args))  # a method is slower to call
        self.host, self.facts, self.mine = Texts(), Texts(), Texts()
        self.pending = []
        self.remote = set()  # arguments of a connection plugin
        self.made, self.listed, self.libraries = set(), set(), list(sys.path)
        frame = self.frame
        self.dirs = {f(d) for d in [os.getcwd(), frame.get('basedir'), *frame.get('search', ())] if d for f in (normal, os.path.realpath)}
        if 'own' not in frame:  # then all it was given is the operator's
            self.pending.append((None, list(strings(self.given)), None))
        self.armed = True

    def watch_forks(self):
        """Processes that a plugin starts with multiprocessing are forks of this one, and watched like it."""
        import multiprocessing.context as context
        import multiprocessing.popen_fork as fork
        for name in ('SpawnProcess', 'ForkServerProcess'):
            kind = getattr(context, name, None)
            if kind is not None:
                start = kind._Popen
                kind._Popen = staticmethod(lambda process, start=start: fork.Popen(process) if self.armed else start(process))

    def _in_child(self):
        self.lock = threading.Lock()  # another thread may have held it

    def _take(self):
        """Sorts the texts that came since the last time."""
        with self.lock:
            while self.pending:
                value, own, variable = self.pending[0]
                own = {text for item in own for text in (kept[item].parsed()['own'] if isinstance(item, int) else [item])}
                others = set(strings(value)) - own - {''}
                if variable is None:
                    self.mine.add(own)
                # Variables that a plugin reads without being told to, such as all facts, name files by chance.
                told = variable is None or is_text(value) and not variable.startswith(('ansible_', 'discovered_interpreter_'))
                (self.host if told else self.facts).add(others)
                del self.pending[0]  # last: a process that is forked meanwhile sorts it again

    @contextlib.contextmanager
    def trusting(self):
        """What ansible-core does by itself with arguments that were looked at."""
        before = getattr(self.core, 'on', False)
        self.core.on = True
        try:
            yield
        finally:
            self.core.on = before

    @contextlib.contextmanager
    def connecting(self, variables, given):
        """A connection plugin works. Of the hosts' texts, only those in its variables can reach the controller.

        given are the command and the paths that it was called with, which are for the host or were judged before.
        """
        if not self.armed:
            yield
            return
        with self.trusting():
            self._take()
            outer = self.host, self.facts, self.remote
            self.host, self.facts, self.remote = Texts(), Texts(), {*self.remote, *given}
            self.host.add(set(strings(variables)) - {''})
        try:
            yield
        finally:
            self.host, self.facts, self.remote = outer

    def _event(self, event, args):
        if not self.armed or getattr(self.core, 'on', False):
            return
        if event == 'open' and isinstance(args[0], str) and self._imports(args[0]):
            return
        if event == 'os.listdir' and caller().f_globals.get('__name__') in IMPORTERS:  # it searches sys.path
            return
        with self.trusting():
            self._take()
            EVENTS[event](self, *args)

    def refuse(self, kind, what):
        line = json.dumps({'call': self.number, 'kind': kind, 'name': str(what)[:300]})
        with contextlib.suppress(BlockingIOError):  # then others stand there
            os.write(self.pipe[1], line.encode('ascii') + b'\n')
        raise Refused('the %s %r was named by a managed host' % (kind, what))

    # What the plugin names by itself.

    def literals(self):
        """The texts that stand in the code of the plugin and of the libraries that it calls."""
        out = set()
        f = sys._getframe()
        while f is not None:
            name = f.f_globals.get('__name__')
            if name not in RUNNERS:
                if name not in self.code:
                    try:
                        code = f.f_globals['__loader__'].get_code(name)
                    except Exception:
                        code = f.f_code
                    self.code[name] = frozenset(constants(code))
                out |= self.code[name]
            f = f.f_back
        return out


def is_text(v):
    if isinstance(v, dict) and v.get('~') == 'kept':
        return is_text(kept[v['v']].parsed()['value'])
    return isinstance(v, str) or isinstance(v, dict) and v.get('~') in ('template', 'decrypted')


def constants(v):
    if isinstance(v, str):
        yield v
        yield os.path.expanduser(v)
        if 'default:' in v:  # of an option, in the documentation
            for name in re.findall(r'''default:\s*['"]?([^\s'"]+)''', v):
                yield os.path.expanduser(name)
    elif isinstance(v, (tuple, frozenset)):
        for e in v:
            yield from constants(e)
    elif hasattr(v, 'co_consts'):
        yield from constants(v.co_consts)


guard = Guard()
