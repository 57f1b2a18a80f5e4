

# The process that runs callback plugins. It gets the events of a run, one frame each, makes
# of them the objects that ansible-core gives to callbacks, and calls these as it does.
# It answers with the number of events that it is done with.
import io
import queue
import threading


class Feed(Channel):
    """Events come in order; the answers to what callbacks ask meanwhile come before them."""

    def __init__(self):
        super().__init__()
        self.events, self.answers = queue.SimpleQueue(), queue.SimpleQueue()
        self.asking = threading.Lock()
        self.done = 0  # so many events

    def follow(self):
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        while True:
            try:
                (n,) = struct.unpack('>I', self._take(4))
                data = self._take(n)
            except (Gone, OSError, ValueError):
                data = None
            if data is None or data.startswith(b'{"op"'):
                self.events.put(data)
            if data is None or not data.startswith(b'{"op"'):
                self.answers.put(data)
            if data is None:
                return

    def answer(self):
        """The next frame that is not an event."""
        data = self.answers.get()
        if data is None:
            raise Gone()
        return json.loads(data)

    def ask(self, what, **more):
        with self.asking:  # callbacks may have threads
            self.send(dict(more, ask=what))
            answer = self.answer()
        if 'error' in answer:
            raise AnsibleError(answer['error'])
        return decode(answer.get('value'))


class Printed(io.TextIOBase):
    """Standard output or error where the controller writes, too: it puts both in order."""

    encoding, errors = 'utf-8', 'surrogateescape'

    def __init__(self, feed, real, name):
        self.feed, self.real, self.name = feed, real, name

    @property
    def buffer(self):
        return self.real.buffer

    def isatty(self):
        return self.real.isatty()

    def fileno(self):
        return self.real.fileno()

    def writable(self):
        return True

    def reconfigure(self, **kwargs):
        pass

    def write(self, text):
        self.feed.send({'print': text, 'to': self.name, 'after': self.feed.done})
        return len(text)


def prepare(feed, first):
    """Imports ansible-core. The controller may still be loading the playbooks."""
    if first['path']:
        sys.path.insert(0, first['path'])
    if not first['screen']:
        sys.stdout, sys.stderr = Printed(feed, sys.stdout, 'stdout'), Printed(feed, sys.stderr, 'stderr')
    use_locale()
    core.import_with(disk_cache)
    command_class('ansible-playbook')


def begin(feed, start):
    """Loads the callbacks that the run wants."""
    names = globals()
    sys.argv = start['args']
    from ansible import constants as C
    start['version'] = parse_command_line(start['args'])
    from ansible.errors import AnsibleError
    from ansible.plugins import loader as loading
    from ansible.utils.display import Display
    from jinja2 import Undefined
    names.update({k: v for k, v in locals().items() if k not in ('feed', 'start', 'names')}, kinds=core.playbook_classes())

    core.load()
    if start['fast'] and core.tagged:
        add_shortcuts(core.trusted('x'))
    imports_done()
    core.decrypt_values_with(feed.decrypt)
    Display().verbosity = start['verbosity']
    sys.path += [d for d in start['activated'] if d not in sys.path]
    loading.init_plugin_loader(start['collections'])
    for d in start['dirs']:
        loading.add_all_plugin_dirs(d)
    start['enabled'] = [name for name in start['enabled'] if loads(name)]
    if start['look']:
        if start['stdout']:
            loads(start['stdout'])
        list(loading.callback_loader.all(class_only=True))  # which warns of others
        return None, []
    native = not start['stdout']
    if native:
        start['stdout'] = 'default'
    C.CALLBACKS_ENABLED = start['enabled']
    world = World(feed, start)
    return world, world.load_plugins(start, native)


def loads(name):
    """Whether a callback can be loaded. One that cannot must not end the others."""
    try:
        if loading.callback_loader.get(name, class_only=True) is not None:
            return True
        Display().warning("Skipping callback plugin '%s', unable to load" % name)
    except Exception as ex:
        core.warn_of_error("Skipping callback plugin '%s', unable to load" % name, ex)
    return False


def work(feed, world):
    """Calls the callbacks until the run is over."""
    while True:
        if feed.events.empty() or feed.done % 64 == 0:
            sys.stdout.flush()
            sys.stderr.flush()
            feed.send({'done': feed.done})
        data = feed.events.get()
        if data is None:
            return
        frame = core.take_secrets(json.loads(data))
        if frame['op'] == 'end':
            feed.send({'done': feed.done})
            return
        if frame['op'] == 'fork':
            sys.stdout.flush()
            fork_helper(frame['source'], {'disk_cache': disk_cache, 'imports_done': imports_done})
        elif frame['op'] != 'secrets':
            getattr(world, 'do_' + frame['op'])(frame)
        feed.done += 1


def send_exit(feed, status):
    """Tells the controller that a callback has called sys.exit, which ends ansible-core's run."""
    if status is not None and not isinstance(status, int):
        print(status, file=sys.stderr)
        status = 1
    feed.send({'exit': (status or 0) & 0xff})


def serve_callbacks():
    feed = Feed()
    feed.follow()  # the controller does not wait for the imports, and loading asks it to decrypt files of extra variables
    first = core.take_secrets(feed.answer())
    try:
        try:
            prepare(feed, first)
        finally:  # also after an error, which the controller hears only from then on
            start = core.take_secrets(feed.answer())
        world, methods = begin(feed, start)
    except Gone:
        return
    except SystemExit as ex:
        send_exit(feed, ex.code)
        return
    except Exception as ex:
        feed.send({'failed': report(ex) if 'AnsibleError' in globals() else [{'msg': '%s: %s' % (type(ex).__name__, ex), 'help': ''}]})
        return
    plugins = world.plugins if world else []
    feed.send({'methods': methods, 'plugins': [c._load_name for c in plugins], 'modules': own_modules(plugins)})
    if world is None:
        feed.events.get()  # the end
        return
    try:
        work(feed, world)
    except Gone:
        pass
    except KeyboardInterrupt:  # the controller gets one, too
        feed.send({'interrupted': True})
    except SystemExit as ex:
        send_exit(feed, ex.code)
    except Exception as ex:  # which ansible-core lets end the run
        feed.send({'failed': report(ex)})
    world.plugins.clear()  # some write their last line when they are gone
    sys.stdout.flush()


try:
    serve_callbacks()
except (Gone, KeyboardInterrupt):
    pass
