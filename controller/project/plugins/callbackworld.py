

# What callbacks see of a run: ansible-core's own objects, made of what the controller says.
import copy
import inspect
import os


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
    if a is b or type(a) is not type(b) or isinstance(a, core.Encrypted):
        return a is b
    return a == b and core.is_trusted(a) == core.is_trusted(b)


SENT = set()  # the trusted texts that the controller sent


def trusted(text, tag=trusted):
    SENT.add(text)
    return tag(text)


def variables_class(world):
    """ansible-core's variable manager, which tells the world what callbacks set."""

    class Variables(kinds.VariableManager):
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

    return Variables


class World(Hosts):
    """What callbacks see of a run."""

    def __init__(self, feed, start):
        super().__init__(feed.ask)
        self.feed = feed
        self.loader = new_loader(feed.ask)
        load_before_listing(self.loader, lambda: self.book and self.book.get_plays())
        self.book = self.play = None
        self.results = []  # that may have set variables
        C.CACHE_PLUGIN = 'memory'  # the controller keeps the facts
        self.inventory = core.lazy_inventory(self.loader, start['sources'], self.inventory_data)
        self.inventory.subset(command_options().get('subset'))
        self.variables = variables_class(self)(loader=self.loader, inventory=self.inventory, version_info=start['version'])
        self.objects = Objects(feed.ask, self.loader, lambda: self.variables)
        self.changes = []  # of variables, since the last sync
        self.watched = {}  # by kind and owner: how to get the variables, and a copy of them
        self.untrusted = False  # callbacks may have seen text of a managed host
        self.watch('extra', '', lambda: self.variables.extra_vars)
        core.HostVars(self.inventory, self.variables, self.loader)  # which makes itself known to the variables
        self.plugins, self.call = [], None

    def load_plugins(self, start, native):
        """Loads the callbacks; with native, the one for standard output is not in Python."""
        show = Display()
        verbosity, show.verbosity = show.verbosity, 0 if native else show.verbosity  # the controller names those that are left out
        self.plugins, self.call = core.load_callbacks(self.loader, self.variables, start['stdout'], start['others'], start['tree'])
        show.verbosity = verbosity
        if native:
            del self.plugins[0]
        if start['only']:
            only = {os.path.realpath(path) for path in start['only']}
            self.plugins[:] = [c for c in self.plugins if os.path.realpath(inspect.getfile(type(c))) in only]
        implicit = ['wants_implicit_tasks'] if any(c.wants_implicit_tasks for c in self.plugins) else []
        return sorted({m for c in self.plugins for m in core.callback_methods(c)}) + implicit

    # Hosts and variables.

    def host(self, name):
        if name not in self.hosts:
            self.data = None  # a task may have added it
        return super().host(name)

    def fill(self, data, have):
        self.compare()
        super().fill(data, have)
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
        if isinstance(v, core.Encrypted):
            return tagged('vault', core.ciphertext(v))
        exposed = self.untrusted or core.made_unsafe  # without tags, a text that is made of an unsafe one is trusted
        if isinstance(v, str) and core.is_trusted(v) and (not exposed or v in SENT or core.read_from_file(v)):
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
        for host, task, result, registers in results:
            if registers:
                registered = {k: v for k, v in result.items() if not k.startswith('_ansible_')}
                kinds.VariableManager.set_nonpersistent_facts(self.variables, host, dict.fromkeys(result_names(task), registered))
                continue
            for r in [r for r in result.get('results', ()) if isinstance(r, dict)] or [result]:
                facts = r.get('ansible_facts')
                if not isinstance(facts, dict):
                    continue
                if core.facts_action(task.action):
                    kinds.VariableManager.set_nonpersistent_facts(self.variables, host, dict(facts))
                else:
                    kinds.VariableManager.set_host_facts(self.variables, host, dict(facts))

    def load(self, path):
        """A playbook with all its plays. What is to be said of them was said by the controller."""
        show, Display.display = Display.display, lambda *args, **kwargs: None
        try:
            return kinds.Playbook.load(path, variable_manager=self.variables, loader=self.loader)
        finally:
            Display.display = show

    def task(self, frame):
        """A task as it ran on one host."""
        written = self.objects.get(frame['task'])
        if not hasattr(written, 'checked'):
            written.checked = checked = finalized(written)
            if checked.environment and all(isinstance(e, dict) for e in checked.environment) and core.tagged:
                checked.environment = [{k: v for e in checked.environment for k, v in e.items()}]
            checked.dumped = checked.dump_attrs()
        task = copy.copy(written.checked)
        if frame['final'] and written.loop is not None:  # ansible-core converts keywords only for the items
            task.loop, task.delay = written.loop, written.delay
        elif written.loop is not None:  # and gives these two their defaults only for the whole task
            task.ignore_errors, task.ignore_unreachable = written.ignore_errors, written.ignore_unreachable
        for name, v in frame['fields'].items():
            setattr(task, name, v)
        if task.collections and '{' not in task.action:
            core.resolve_late(task)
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
        if not core.tagged:  # older cores have no summary of an error, and show warnings only for a whole task
            for r in [res, *(res['results'] if task.loop and 'results' in res else ())]:
                if isinstance(r, dict) and r.get('exception') == '(traceback unavailable)':
                    del r['exception']
            if not frame['final']:
                res.pop('warnings', None)
                res.pop('deprecations', None)
                return task, res, fields
        elif frame.get('error'):
            res['exception'] = core.summary('error', frame['error'])
        if 'warnings' in frame:
            res['warnings'] = [core.summary('warning', w) for w in frame['warnings']]
        if 'deprecations' in frame:
            res['deprecations'] = [core.summary('deprecation', d) for d in frame['deprecations']]
        return task, res, fields

    # The events.

    def do_start(self, frame):
        self.book = core.lazy_playbook(self.loader, frame['path'], lambda: self.load(frame['path']))
        self.call('v2_playbook_on_start', self.book)

    def do_describe(self, frame):
        self.objects.descriptions[frame['number']] = lambda: decode(frame['said'])

    def do_roles(self, frame):
        self.play.roles = self.objects.all(frame['roles'])

    def do_play(self, frame):
        self.play = play = self.objects.get(frame['play'])
        self.do_roles(frame)  # an earlier batch may have included others
        self.loader.set_basedir(directory_of(play, self.book))  # for its group_vars and host_vars
        self.inventory.restrict_to_hosts([types.SimpleNamespace(name=name) for name in frame['batch']])
        play.name, play.hosts = frame['name'], frame['hosts']
        core.finalize(play)
        for callback in self.plugins:
            callback.set_play_context(kinds.PlayContext(play, {}, None))
        self.watch('play', '', lambda: play.vars)
        self.call('v2_playbook_on_play_start', play)

    def do_plain(self, frame):
        self.call(frame['method'])

    def do_task(self, frame):
        self.untrusted = True  # from here on, names of tasks and hosts may come from results
        task = self.objects.get(frame['task'])
        task.name = frame['name']
        before = duplicate([task.args, task.vars])
        if isinstance(task, kinds.Handler):
            self.call('v2_playbook_on_handler_task_start', task)
            task.notified_hosts = []
        else:
            self.call('v2_playbook_on_task_start', task, is_conditional=False)
        if not same([task.args, task.vars], before):
            Display().warning('A callback plugin changed the arguments or variables of the task %r. Volant ignores such changes.' % task.get_name())

    def do_host(self, frame):
        self.call('v2_runner_on_start', self.host(frame['host']), self.objects.get(frame['task']))

    def do_result(self, frame):
        task, result, fields = self.result(frame)
        if frame['final'] and ('ansible_facts' in result or 'results' in result):
            self.results.append((frame['host'], task, result, False))
        kwargs = {}
        if 'ignored' in frame:  # None where no keyword says anything
            kwargs['ignore_errors'] = frame['ignored'] or (None if self.objects.get(frame['task']).ignore_errors is None else False)
        self.call(frame['method'], core.task_result(self.host(frame['host']), task, result, fields), **kwargs)
        if frame['final'] and task.register:  # ansible-core registers a result after the callbacks have seen it
            self.results.append((frame['host'], task, result, True))

    def do_poll(self, frame):
        _, result, _ = self.result(frame)
        task = kinds.Task()
        task.action, task.args = 'async_status', {'jid': frame['result'].get('ansible_job_id')}
        self.call('v2_runner_on_async_poll', core.task_result(self.host(frame['host']), task, result, task.dump_attrs()))

    def do_include(self, frame):
        task, hosts = self.objects.get(frame['task']), [self.host(h) for h in frame['hosts']]
        self.call('v2_playbook_on_include', included_file(frame['file'], frame['vars'], task, hosts))

    def do_notify(self, frame):
        handler, host = self.objects.get(frame['task']), self.host(frame['host'])
        handler.notify_host(host)
        self.call('v2_playbook_on_notify', handler, host)

    def do_prompt(self, frame):
        e = frame['entry']
        self.call('v2_playbook_on_vars_prompt', frame['name'], frame['private'], frame['prompt'], e.get('encrypt'), frame['confirm'],
                  e.get('salt_size'), e.get('salt'), e.get('default'), frame['unsafe'])

    def do_stats(self, frame):
        stats = kinds.AggregateStats()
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


def result_names(task):
    """The variables in which a task registers its whole result."""
    if not isinstance(task.register, dict):
        return [task.register] if task.register else []
    whole = {'_task.polymorphic_result', '_task.loop_result' if task.loop else '_task.result'}
    return [name for name, expression in task.register.items() if expression in whole]
