

# What callbacks see of a run: ansible-core's own objects, made of what the controller says.
import copy
import threading


def later(name, fill):
    """An attribute that fill sets when somebody reads it."""
    key = ' ' + name

    def read(self):
        if key not in self.__dict__:
            fill(self)
        return self.__dict__.get(key)

    def write(self, v):
        self.__dict__[key] = v

    return property(read, write)


def duplicate(v):
    if isinstance(v, dict):
        return {k: duplicate(e) for k, e in v.items()}
    return [duplicate(e) for e in v] if isinstance(v, list) else v


def same(a, b):
    """Whether a is still what b is a duplicate of. Nothing is decrypted."""
    if isinstance(b, dict):
        return isinstance(a, dict) and a.keys() == b.keys() and all(same(a[k], e) for k, e in b.items())
    if isinstance(b, list):
        return isinstance(a, list) and len(a) == len(b) and all(map(same, a, b))
    if a is b or type(a) is not type(b) or isinstance(a, EncryptedString):
        return a is b
    return a == b and TrustedAsTemplate.is_tagged_on(a) == TrustedAsTemplate.is_tagged_on(b)


SENT = set()  # the trusted texts that the controller sent


def trusted(text, tag=trusted):
    SENT.add(text)
    return tag(text)


def classes(world):
    """ansible-core's classes, whose costly parts are made when they are read."""
    from ansible.executor.task_queue_manager import TaskQueueManager
    from ansible.inventory.host import Host
    from ansible.inventory.manager import InventoryManager
    from ansible.playbook import Playbook
    from ansible.playbook.play import Play
    from ansible.vars.manager import VariableManager

    class ThisHost(Host):
        def __init__(self, name):
            super().__init__(name)
            del self.vars, self.groups

    def members(name):
        attribute = later(name, lambda host: world.inventory_data())

        def forget(self):
            self.__dict__.pop(' ' + name, None)
        return attribute.deleter(forget)

    ThisHost.vars, ThisHost.groups = members('vars'), members('groups')

    class ThisInventory(InventoryManager):
        @property
        def _inventory(self):
            return world.inventory_data()

        @_inventory.setter
        def _inventory(self, v):
            pass

    class ThisPlaybook(Playbook):
        _entries = later('_entries', lambda book: setattr(book, '_entries', world.load(book)))

        def __init__(self, loader, path):
            super().__init__(loader)
            del self.__dict__[' _entries']
            self._file_name = path
            self._basedir = os.path.dirname(os.path.abspath(path))

    class ThisPlay(Play):
        def __init__(self, number=None):
            super().__init__()
            self.number = number

        def _whole(self):
            """The same play with its tasks and roles, as ansible-core loads it."""
            plays = world.book._entries if self.number is not None else []
            whole = plays[self.number] if self.number is not None and self.number < len(plays) else Play()
            for name in PARTS:
                setattr(self, '_' + name, getattr(whole, name))
            self.role_cache = whole.role_cache

    for name in PARTS:
        setattr(ThisPlay, '_' + name, later('_' + name, ThisPlay._whole))

    class Manager(TaskQueueManager):
        """What loads and calls callbacks, without what runs tasks."""

        def __init__(self, stdout, others, tree):
            self._callback_plugins, self._callback_lock = [], threading.Lock()
            self._stdout_callback_name, self._run_additional_callbacks, self._run_tree = stdout, others, tree

    class Variables(VariableManager):
        def get_vars(self, *args, **kwargs):
            world.remember()
            return super().get_vars(*args, **kwargs)

        def set_host_variable(self, host, varname, value):
            world.note('include_vars', host, {varname: value})
            super().set_host_variable(host, varname, value)

        def set_host_facts(self, host, facts):
            world.note('fact', host, facts)
            super().set_host_facts(host, facts)

        def set_nonpersistent_facts(self, host, facts):
            world.note('set_fact', host, facts)
            super().set_nonpersistent_facts(host, facts)

    for kind in ThisHost, ThisPlay, ThisPlaybook:
        kind.__name__ = kind.__qualname__ = kind.__name__.removeprefix('This')
    return types.SimpleNamespace(Host=ThisHost, Inventory=ThisInventory, Playbook=ThisPlaybook, Play=ThisPlay, Manager=Manager, Variables=Variables)


# The parts of a play that its own object has when somebody reads them.
PARTS = ('roles', 'handlers', 'pre_tasks', 'post_tasks', 'tasks')


class World:
    """What callbacks see of a run."""

    def __init__(self, feed, start):
        self.feed = feed
        self.loader = files(feed)
        self.made = classes(self)
        self.hosts, self.things, self.ids = {}, {}, {}
        self.data = None
        self.filling = threading.RLock()
        self.book = None
        self.results = []  # that may have set variables
        C.CACHE_PLUGIN = 'memory'  # the controller keeps the facts
        self.inventory = self.made.Inventory(self.loader, sources=start['sources'], parse=False)
        self.variables = self.made.Variables(loader=self.loader, inventory=self.inventory, version_info=CLI.version_info(gitinfo=False))
        self.changes = []  # of variables, since the last sync
        self.watched = {}  # by kind and owner: how to get the variables, and a copy of them
        self.untrusted = False  # callbacks may have seen text of a managed host
        self.watch('extra', '', lambda: self.variables.extra_vars)
        from ansible.vars.hostvars import HostVars
        HostVars(self.inventory, self.variables, self.loader)  # which makes itself known to the variables
        self.manager = self.made.Manager(start['stdout'], start['others'], start['tree'])

    def load_plugins(self, native):
        """Loads the callbacks; with native, the one for standard output is not in Python."""
        show = Display()
        verbosity, show.verbosity = show.verbosity, 0 if native else show.verbosity  # the controller names those that are left out
        self.manager.load_callbacks()
        show.verbosity = verbosity
        if native:
            del self.manager._callback_plugins[0]
        return sorted({m for c in self.manager._callback_plugins for m in c._implemented_callback_methods})

    # Hosts and variables.

    def host(self, name):
        if name not in self.hosts:
            self.hosts[name] = self.made.Host(name)
            self.data = None  # a task may have added it
        return self.hosts[name]

    def inventory_data(self):
        with self.filling:
            if self.data is None:
                self.fill(InventoryData(), self.feed.ask('inventory'))
        return self.data

    def fill(self, data, have):
        self.compare()
        for host in self.hosts.values():
            host.vars, host.groups = {}, []
        for name, variables in have['hosts']:
            host = data.hosts[name] = self.hosts.get(name) or self.made.Host(name)
            self.hosts[name] = host
            host.vars, host.groups = variables, []
            if data.localhost is None and name in C.LOCALHOST:
                data.localhost = host
        for g in have['groups']:
            data.add_group(g['name'])
        for g in have['groups']:
            group = data.groups[g['name']]
            group.vars, group.priority = g['vars'], g['priority']
            for member in g['children'] + g['hosts']:
                data.add_child(group.name, member)
        self.data = data
        for kind, things in ('host', data.hosts), ('group', data.groups):
            for name, thing in things.items():
                self.watch(kind, name, lambda thing=thing: thing.vars)

    # Variables that callbacks set.

    def watch(self, kind, owner, variables):
        self.watched[kind, owner] = variables, duplicate(variables())

    def note(self, kind, owner, variables):
        self.changes += [{'of': kind, 'owner': str(owner), 'name': str(k), 'value': v} for k, v in variables.items()]

    def compare(self):
        for (kind, owner), (variables, before) in self.watched.items():
            now = variables()
            if not same(now, before):
                self.note(kind, owner, {k: v for k, v in now.items() if k not in before or not same(v, before[k])})
                self.changes += [{'of': kind, 'owner': owner, 'name': str(k)} for k in before if k not in now]
                self.watch(kind, owner, variables)

    def written(self, v):
        """Keeps the trust of a text, unless the callback may have given it to a host's."""
        if isinstance(v, EncryptedString):
            return tagged('vault', str.__str__(v._ciphertext))
        if isinstance(v, str) and TrustedAsTemplate.is_tagged_on(v) and (not self.untrusted or v in SENT or getattr(Origin.get_tag(v), 'path', None)):
            return tagged('template', [str.__str__(v), '', 0, 0])
        return None

    def do_sync(self, frame):
        self.compare()
        changes, self.changes = self.changes, []
        encoded = []
        for change in changes:
            try:
                encoded.append(encode(change, keep=self.written))
            except (TypeError, ValueError) as ex:
                Display().warning('The variable %r that a callback plugin set is ignored: %s' % (change['name'], ex))
        self.feed.send({'synced': frame['number'], 'changes': encoded, 'untrusted': self.untrusted})

    def remember(self):
        """Takes over what tasks set, as far as nobody has asked for it yet."""
        results, self.results = self.results, []
        for host, task, result in results:
            for r in [r for r in result.get('results', ()) if isinstance(r, dict)] or [result]:
                facts = r.get('ansible_facts')
                if not isinstance(facts, dict):
                    continue
                if task.action in C._ACTION_SET_FACT:
                    self.made.Variables.__base__.set_nonpersistent_facts(self.variables, host, dict(facts))
                else:
                    self.made.Variables.__base__.set_host_facts(self.variables, host, dict(facts))
            if task.register:
                registered = {k: v for k, v in result.items() if not k.startswith('_ansible_')}
                self.made.Variables.__base__.set_nonpersistent_facts(self.variables, host, {task.register: registered})

    def load(self, book):
        """All plays of a playbook. What is to be said of them was said by the controller."""
        show, Display.display = Display.display, lambda *args, **kwargs: None
        try:
            return Playbook.load(book._file_name, variable_manager=self.variables, loader=self.loader)._entries
        finally:
            Display.display = show

    # Plays, blocks, roles and tasks. Each comes once, before the first event that names it.

    def do_define(self, frame):
        frame = {k: decode(v) for k, v in frame.items()}
        thing = getattr(self, 'new_' + frame['kind'])(frame)
        thing._loader, thing._variable_manager = self.loader, self.variables
        if frame['file']:
            place = {'path' if frame['file'].startswith('/') else 'description': frame['file']}
            thing._origin = Origin(line_num=frame['line'] or None, col_num=frame['column'] or None, **place)
        source = dict(frame.get('source') or frame['keywords'])
        thing._ds = thing._origin.tag(source) if frame['file'] else source
        for name, v in frame['keywords'].items():
            self.keyword(thing, name, v)
        thing.vars = frame['vars'] or {}
        if frame.get('same'):  # of one statement
            thing._uuid = self.ids.setdefault((frame['kind'], frame['same']), thing._uuid)
        self.things[frame['id']] = thing

    @staticmethod
    def keyword(thing, name, v):
        attribute = thing.fattributes.get(name)
        if attribute is None or name in PARTS or name == 'vars':
            return
        if name == 'loop_control':
            v = LoopControl.load(v) if isinstance(v, dict) else LoopControl()
        elif name == 'tags' and isinstance(v, str):
            v = [t.strip() for t in v.split(',')]
        elif name in ('when', 'changed_when', 'failed_when', 'listen') and not isinstance(v, list):
            v = [v]
        setattr(thing, name, v)

    def new_play(self, frame):
        return self.made.Play(frame['number'])

    def new_role(self, frame):
        role = Role(play=self.things.get(frame['play']))
        role._role_name, role._role_collection, role._role_path = frame['name'], frame['collection'] or None, frame['path']
        role._parents = [self.things[p] for p in frame['parents']]
        return role

    def new_block(self, frame):
        parent = self.things.get(frame['parent'])
        block = Block(play=self.things.get(frame['play']), parent_block=parent, role=self.things.get(frame['role']), implicit=frame['implicit'])
        return block

    def new_task(self, frame):
        kind = {'': Task, 'tasks': TaskInclude, 'role': IncludeRole}[frame['include']]
        if frame['handler']:
            kind = HandlerTaskInclude if frame['include'] else Handler
        task = kind(block=self.things.get(frame['parent']), role=self.things.get(frame['role']))
        task.action, task.args, task.implicit = frame['action'], frame['args'], frame['implicit']
        task._resolved_action = frame['resolved'] or None
        if frame['include'] == 'role':
            task._role_name = frame['includes']
        return task

    def task(self, frame):
        """A task as it ran on one host."""
        written = self.things[frame['task']]
        if not hasattr(written, 'checked'):
            written.checked = checked = copy.copy(written)
            for name, attribute in written.fattributes.items():
                v = getattr(written, name)
                if attribute.isa == 'list' and name != 'loop' and v is not None and not isinstance(v, list):
                    setattr(checked, name, [v])
            checked._finalized, checked.dumped = True, checked.dump_attrs()
        task = copy.copy(written.checked)
        for name, v in frame['fields'].items():
            setattr(task, name, v)
        return task, {**task.dumped, **frame['fields']}

    def result(self, frame):
        self.untrusted = True
        task, fields = self.task(frame)
        res = frame['result']
        if frame['method'] not in ('v2_runner_retry', 'v2_runner_on_async_poll', 'v2_runner_on_async_ok', 'v2_runner_on_async_failed'):
            for r in res['results'] if task.loop and 'results' in res else [res]:
                if isinstance(r, dict):
                    r.setdefault('_ansible_no_log', False)
        to = res.get('_ansible_delegated_vars')
        if isinstance(to, dict):
            res['_ansible_delegated_vars'] = {'ansible_host': task.delegate_to, 'ansible_port': None, 'ansible_user': None, **to}
        if frame.get('error'):
            res['exception'] = messages.ErrorSummary(event=event(frame['error']))
        if 'warnings' in frame:
            res['warnings'] = [messages.WarningSummary(event=event(w)) for w in frame['warnings']]
        if 'deprecations' in frame:
            res['deprecations'] = [deprecation(d) for d in frame['deprecations']]
        return RawResult(self.host(frame['host']), task, res, fields)

    # The events.

    def call(self, method, *args, **kwargs):
        self.manager.send_callback(method, *args, **kwargs)

    def do_start(self, frame):
        self.book = self.made.Playbook(self.loader, frame['path'])
        self.call('v2_playbook_on_start', self.book)

    def do_play(self, frame):
        play = self.things[frame['play']]
        play.name, play.hosts, play._finalized = frame['name'], frame['hosts'], True
        for callback in self.manager._callback_plugins:
            callback.set_play_context(PlayContext(play, {}, None))
        self.watch('play', '', lambda: play.vars)
        self.call('v2_playbook_on_play_start', play)

    def do_plain(self, frame):
        self.call(frame['method'])

    def do_task(self, frame):
        self.untrusted = True  # from here on, names of tasks and hosts may come from results
        task = self.things[frame['task']]
        task.name = frame['name']
        before = duplicate([task.args, task.vars])
        if isinstance(task, Handler):
            self.call('v2_playbook_on_handler_task_start', task)
        else:
            self.call('v2_playbook_on_task_start', task, is_conditional=False)
        if not same([task.args, task.vars], before):
            Display().warning('A callback plugin changed the arguments or variables of the task %r. Volant ignores such changes.' % task.get_name())

    def do_host(self, frame):
        self.call('v2_runner_on_start', self.host(frame['host']), self.things[frame['task']])

    def do_result(self, frame):
        result = self.result(frame)
        if frame['final'] and (result.task.register or 'ansible_facts' in result._return_data or 'results' in result._return_data):
            self.results.append((result.host.name, result.task, result._return_data))
        kwargs = {}
        if 'ignored' in frame:  # None where no keyword says anything
            kwargs['ignore_errors'] = frame['ignored'] or (None if self.things[frame['task']].ignore_errors is None else False)
        self.call(frame['method'], result, **kwargs)

    def do_poll(self, frame):
        result = self.result(frame)
        task = Task()
        task.action, task.args = 'async_status', {'jid': frame['result'].get('ansible_job_id')}
        self.call('v2_runner_on_async_poll', RawResult(result.host, task, result._return_data, task.dump_attrs()))

    def do_include(self, frame):
        included = IncludedFile(frame['file'], {}, frame['vars'], self.things[frame['task']], is_role=isinstance(self.things[frame['task']], IncludeRole))
        included._hosts = [self.host(h) for h in frame['hosts']]
        self.call('v2_playbook_on_include', included)

    def do_notify(self, frame):
        handler, host = self.things[frame['task']], self.host(frame['host'])
        handler.notify_host(host)
        self.call('v2_playbook_on_notify', handler, host)

    def do_prompt(self, frame):
        e = frame['entry']
        self.call('v2_playbook_on_vars_prompt', frame['name'], frame['private'], frame['prompt'], e.get('encrypt'), frame['confirm'],
                  e.get('salt_size'), e.get('salt'), e.get('default'), frame['unsafe'])

    def do_stats(self, frame):
        stats = AggregateStats()
        for name, v in frame['stats'].items():
            setattr(stats, name, v)
        self.call('v2_playbook_on_stats', stats)

    def do_show(self, frame):
        """Something of the controller's, where a callback has the screen."""
        show, text, color = Display(), frame['text'], COLORS.get(frame['color'])
        if frame['piece']:
            sys.stdout.write(text)
        elif frame['color'] == 'warn' and text.startswith('[WARNING]: '):
            show.warning(text[len('[WARNING]: '):].strip())
        elif frame['color'] == 'error' and text.startswith('[ERROR]: '):
            show.error(text[len('[ERROR]: '):].strip())
        elif frame['color'] == 'verbose':
            show.verbose(text, caplevel=frame['level'] - 1)
        else:
            show.display(text, color=getattr(C, color, None) if color else None, stderr=frame['stderr'])


COLORS = {name: 'COLOR_' + name.upper() for name in (
    'changed', 'debug', 'deprecate', 'diff_add', 'diff_lines', 'diff_remove', 'error', 'highlight', 'included', 'ok', 'skip', 'unreachable', 'verbose', 'warn')}


def event(e):
    """An error or warning in ansible-core's form."""
    cause = e.get('cause')
    return messages.Event(
        msg=e['msg'], formatted_source_context=e.get('context') or None, help_text=e.get('help') or None,
        chain=messages.EventChain(msg_reason='<<< caused by >>>', traceback_reason='', event=event(cause)) if cause else None,
        events=tuple(event(p) for p in e['parts']) if e.get('parts') else None)


def deprecation(d):
    kind = messages.PluginType(d['type']) if d['type'] in {t.value for t in messages.PluginType} else None
    by = messages.PluginInfo(resolved_name=d['by'], type=kind) if d['by'] else None
    return messages.DeprecationSummary(event=event(d), deprecator=by, date=d['date'] or None, version=d['version'] or None)


def files(feed):
    class Loader(DataLoader):
        def _decrypt_if_vault_data(self, b_data, *args, **kwargs):
            if not is_encrypted(b_data):
                return b_data, False
            return feed.ask('decrypt', data=base64.b64encode(b_data).decode('ascii')), True

    EncryptedString._decrypt = lambda v: feed.ask('decrypt', data=base64.b64encode(v._ciphertext.encode()).decode('ascii')).decode()
    return Loader()


def encrypted(text):
    return EncryptedString(ciphertext=text)
