

# Hosts that no agent serves, such as switches and Windows: ansible-core's own executor runs
# the task there, through the connection plugin that the host asks for.

class Elsewhere:
    """Stands for the parts of a run that a task executor expects around it."""

    def __init__(self) -> None:
        self.connection = None  # stays open until the controller releases this process
        self.channel = None
        self.variables = None  # of the current item
        self.direct = False  # the current item is local, and its module may be given text of a host
        self.refused = None  # the guard's refusal of a local command of the current item

    def opened(self, connection: object) -> object:
        self.release()
        self.connection = connection
        if core.runs_locally(connection):
            stop_after_refusal(connection, self)
        else:
            guard_connection(connection, self)
        return connection

    def release(self) -> None:
        connection, self.connection = self.connection, None
        if connection is not None:
            with contextlib.suppress(Exception):  # the task has its result
                connection.close()

    def get_delegated_vars_and_hostname(self, templar, task, variables):
        return {}, task.delegate_to

    def send_callback(self, name: str, *args: object, **kwargs: object) -> None:
        if name.startswith('v2_runner_on_async_'):
            self.channel.send({'note': 'async', 'callback': name, 'result': encode(core.callback_result(args[-1]))})

    def send_display(self, method, *args, **kwargs):
        getattr(Display(), method)(*args, **kwargs)

    def send_prompt(self, *args, **kwargs):
        raise AnsibleError('This connection does not support prompts.')


executing = Elsewhere()


def stop_after_refusal(connection: object, run: Elsewhere) -> None:
    """Runs no command after a refused one, also where ansible-core ignores the error, so that the agent can take over the task."""
    execute = connection.exec_command

    def exec_command(*args: object, **kwargs: object) -> object:
        if run.refused is not None:
            raise run.refused
        try:
            with guard.trusting() if run.direct else contextlib.nullcontext():
                return execute(*args, **kwargs)
        except Refused as refusal:
            run.refused = refusal
            raise

    connection.exec_command = exec_command


def guard_connection(connection: object, run: Elsewhere) -> None:
    """Has the guard judge a connection plugin by its own variables. What it runs on the host may hold that host's text."""
    names = settings.config.get_plugin_vars('connection', connection._load_name)

    def guarded(method: abc.Callable, local_path: str | None) -> abc.Callable:
        def call(*args: object, **kwargs: object) -> object:
            given = {**dict(zip(('in_path', 'out_path') if local_path else ('cmd',), args)), **kwargs}
            if local_path in given:
                guard.sent(given[local_path])
            untrusted = [encode(run.variables[name]) for name in names if name in run.variables._tainted]
            with guard.connecting(untrusted, [as_text(v) for v in given.values() if isinstance(v, (str, bytes))]):
                return method(*args, **kwargs)
        return call

    for name, local_path in ('exec_command', None), ('put_file', 'in_path'), ('fetch_file', 'out_path'), ('reset', None), ('close', None):
        setattr(connection, name, guarded(getattr(connection, name), local_path))


def executor_variables(lazy: Whole, frame: dict) -> dict:
    """The task's variables, rendered."""
    variables = {}
    for name in lazy:
        if name in ('vars', '_task', 'play_hosts'):  # the last is deprecated: reading it warns
            continue
        with contextlib.suppress(AnsibleError):  # what needs it says so; most is never read
            variables[name] = lazy[name]
    if delegate := frame['task']['delegate_to']:
        # The delegate must not get the login of the host that the task is for.
        names = {'hostvars', variables.get('ansible_loop_var'), *decode(frame['delegate_names'])}
        shared = {k: v for k, v in variables.items() if k in names and not k.startswith('ansible_')}
        variables['ansible_delegated_vars'] = {delegate: {'ansible_facts': {}, **shared, **decode(frame['delegate'])}}
    return variables


def without_interpreters(facts: dict) -> dict:
    return {k: v for k, v in facts.items() if not k.startswith('discovered_interpreter_')}


def check_local_environment(environment: dict) -> None:
    """Refuses names that a shell on the controller would run: ansible-core does not quote them, and a host may have given them."""
    for name in environment:
        if not re.fullmatch(r'\w+', str(name)):
            raise AnsibleError('The environment of a local task has the invalid name %r.' % str(name))


def prepare_direct(variables: dict, tainted: set, frame: dict) -> None:
    """Keeps text of hosts out of the unquoted parts of a local command line. The controller has checked the connection variables."""
    check_local_environment(decode(frame['environment']))
    if frame['task']['delegate_to']:  # the poll of an async job reads these of the host, not of its delegate
        for name in [n for n in tainted if re.fullmatch(r'ansible_\w+_interpreter|_ansible_ansiballz_\w+', n)]:
            variables.pop(name, None)
    if 'ansible_facts' in tainted and 'ansible_facts' in variables:  # the interpreter is discovered again
        variables['ansible_facts'] = without_interpreters(variables['ansible_facts'])


def executor_task(frame: dict, loader: object) -> object:
    task = Objects(controller.ask, loader, variable_manager).executor_task(frame['task'], decode(frame['args']))
    for name in ('become', 'become_user', 'become_method', 'become_exe', 'become_flags', 'remote_user', 'port'):
        setattr(task, name, frame['keywords'][name])
    task.connection = frame['connection']
    return task


def execute_task(frame: dict, task: object, variables: dict) -> dict:
    return core.execute(frame['host'], task, variables, play_context(frame['keywords'], frame['task']['verbosity']), executing)


def copy_rendered(frame: dict, task: object, variables: dict) -> dict:
    """Finishes a template task whose text the controller has rendered."""
    import base64
    import shutil
    import tempfile
    with guard.trusting():
        directory = tempfile.mkdtemp(dir=settings.DEFAULT_LOCAL_TMP)
    try:
        task.action, task.args['src'] = 'ansible.legacy.copy', os.path.join(directory, frame['rendered']['name'])
        with guard.trusting(), open(task.args['src'], 'wb') as f:
            f.write(base64.b64decode(frame['rendered']['content']))
        return execute_task(frame, task, variables)
    finally:
        with guard.trusting():
            shutil.rmtree(directory)


def execute_call(frame: dict, task: object, variables: dict) -> dict:
    """Serves one request of an action plugin that runs in another process. The raw action lends its connection."""
    call, answers = frame['call'], []
    task.action, task.args, task.poll = 'ansible.builtin.raw', {}, 0
    if not call.get('background'):
        task.async_val = 0

    def run(action: object, tmp: None = None, task_vars: dict | None = None) -> dict:
        answers.append(serve_call(action, call, task_vars))
        return {}

    raw = loading.action_loader.get(task.action, class_only=True)
    original, raw.run = raw.run, run
    try:
        result = execute_task(frame, task, variables)
    finally:
        raw.run = original
    if answers:
        return answers[0]
    if result.get('unreachable'):
        return result
    raise AnsibleError(str(result.get('msg')))


def serve_call(action: object, call: dict, variables: dict) -> dict:
    """Files are transferred as the become user, as with the agent. The plugin's own guard has judged their local paths."""
    import base64
    import shlex
    if call['ask'] == 'module':
        return core.run_module(action, call['name'], decode(call['args']), variables, call['background'])
    if call['ask'] == 'raw':
        return core.run_command(action, call['cmd'], executable=call.get('executable') or None,
                                in_data=base64.b64decode(call.get('stdin', '')) or None)
    if call['ask'] == 'put':
        with guard.trusting(), open(call['path'], 'rb') as f:
            data = f.read()
        got = core.run_command(action, '%s > %s' % ('cat' if data else ':', shlex.quote(call['dest'])), in_data=data)
        if got['rc']:
            raise AnsibleError('failed to transfer file to %s:\n%s' % (call['dest'], got['stderr']))
    if call['ask'] == 'get':
        got = core.run_module(action, 'ansible.builtin.slurp', {'src': call['path']}, variables)
        if got.get('failed'):
            raise AnsibleError(str(got.get('msg')))
        with guard.trusting(), open(call['dest'], 'wb') as f:
            f.write(base64.b64decode(got['content']))
    return {}


def elsewhere(helper: Helper, frame: dict) -> dict:
    """Runs a task, and returns its result as ansible-core has it."""
    helper.do_dirs(frame)
    core.divert_module_secrets(helper.channel.ask)
    for d in frame['library']:
        loading.module_loader.add_directory(d)
    for d in frame['module_utils']:
        loading.module_utils_loader.add_directory(d)
    Display().verbosity = frame['task']['verbosity']
    # A host's facts may name these too, if it resembles the controller.
    package = os.path.dirname(settings.__file__)
    guard.learn_own([package, *frame['library'], *frame['module_utils'], *settings.DEFAULT_MODULE_PATH,
                     *settings.DEFAULT_MODULE_UTILS_PATH])
    executing.variables, executing.refused = Whole(helper.channel), None
    variables = executor_variables(executing.variables, frame)
    executing.channel, executing.direct = helper.channel, frame['direct']
    if executing.direct:
        prepare_direct(variables, executing.variables._tainted, frame)
    loader = helper.files(frame['basedir'])
    try:
        with core.original_actions():
            execute = execute_call if 'call' in frame else copy_rendered if 'rendered' in frame else execute_task
            result = execute(frame, executor_task(frame, loader), variables)
        if executing.direct and 'ansible_facts' in executing.variables._tainted and result.get('ansible_facts'):
            # The controller's interpreter must not become that of a managed host.
            if facts := without_interpreters(result.pop('ansible_facts')):
                result['ansible_facts'] = facts
        return result
    finally:
        loader.cleanup_all_tmp_files()
        if executing.connection is not None:
            report_connection(helper.channel, executing.connection)
            if frame['reset']:
                executing.connection.reset()


def report_connection(channel: Channel, connection: object) -> None:
    """Tells the controller of a socket to close later, and of passwords to keep out of the record."""
    options = {**core.options(connection), **core.options(connection.become)}
    passwords = [str(v) for k, v in options.items() if k.endswith(('password', '_pass')) and v and isinstance(v, str)]
    channel.send({'note': 'connection', 'socket': core.socket_path(connection), 'passwords': passwords})


def disconnect(helper: Helper, frame: dict) -> None:
    """Closes persistent connections."""
    from ansible.module_utils import connection
    for path in frame['sockets']:
        with contextlib.suppress(connection.ConnectionError):  # it has ended by itself
            connection.Connection(path).reset()


Helper.do_disconnect = disconnect
Helper.do_elsewhere = elsewhere
Helper.do_release = lambda helper, frame: executing.release()
