

# Hosts that no agent serves, such as switches and Windows: ansible-core's own executor runs
# the task there, through the connection plugin that the host asks for.

class Elsewhere:
    """Stands for the parts of a run that a task executor expects around it."""

    def get_delegated_vars_and_hostname(self, templar, task, variables):
        return {}, task.delegate_to

    def send_callback(self, *args, **kwargs):
        pass

    def send_display(self, method, *args, **kwargs):
        getattr(Display(), method)(*args, **kwargs)

    def send_prompt(self, *args, **kwargs):
        raise AnsibleError('Nobody can be asked on this connection.')


class ControllerVault:
    """Decrypts files by asking the controller, which has the passwords."""

    secrets = True

    def __init__(self, channel: Channel) -> None:
        self.channel = channel

    def decrypt(self, data: bytes, *args: object, **kwargs: object) -> bytes:
        return self.channel.ask('decrypt', data=base64.b64encode(data).decode('ascii'))


def executor_variables(channel: Channel, frame: dict) -> dict:
    """The task's variables, rendered."""
    lazy, variables = Whole(channel), {}
    for name in lazy:
        if name in ('vars', 'play_hosts'):  # the second is deprecated: reading it warns
            continue
        with contextlib.suppress(AnsibleError):  # what needs it says so; most is never read
            variables[name] = lazy[name]
    if delegate := frame['task']['delegate_to']:
        # The delegate must not get the login of the host that the task is for.
        shared = {k: v for k, v in variables.items() if not k.startswith('ansible_')}
        variables['ansible_delegated_vars'] = {delegate: {**shared, **decode(frame['delegate'])}}
    return variables


def executor_task(frame: dict, loader: object) -> object:
    from ansible.playbook.block import Block
    from ansible.playbook.play import Play
    from ansible.playbook.role import Role
    from ansible.playbook.task import Task

    said = frame['task']
    t = Task(block=Block(play=Play()))
    t.action, t.args, t.name = said['action'], decode(frame['args']), said['name'] or None
    t.async_val, t.poll, t.delegate_to = said['async'], said['poll'], said['delegate_to'] or None
    t.check_mode, t.diff, t.no_log = said['check'], said['diff'], said['no_log']
    for name in ('become', 'become_user', 'become_method', 'become_exe', 'become_flags', 'remote_user', 'port'):
        setattr(t, name, frame['keywords'][name])
    t.connection, t.environment = frame['connection'], [decode(frame['environment'])]
    t.retries, t.collections = None, frame['collections'] or None
    t._loader = loader
    if frame['role']:  # actions for network devices look for their files there
        t._role = Role()
        t._role._role_path, t._role._role_name = frame['role'], os.path.basename(frame['role'])
    Task.get_search_path = lambda self: list(frame['search'])  # on the class: actions copy their task
    return t


def executor_context(frame: dict) -> object:
    from ansible.playbook.play_context import PlayContext

    said, keywords = frame['task'], frame['keywords']
    pc = PlayContext(passwords={'conn_pass': keywords['password'] or '', 'become_pass': keywords['become_pass'] or ''})
    pc.check_mode, pc.diff, pc.verbosity = said['check'], said['diff'], said['verbosity']
    pc.private_key_file, pc.timeout = keywords['private_key_file'], keywords['timeout'] or pc.timeout
    return pc


def elsewhere(helper: Helper, frame: dict) -> dict:
    """Runs a task, and returns its result as ansible-core has it."""
    from ansible import context
    from ansible.executor.task_executor import TaskExecutor
    from ansible.inventory.host import Host
    from ansible.utils.context_objects import CLIArgs

    helper.sources()  # which makes known what is encrypted
    helper.do_dirs(frame)
    for d in frame['library']:
        loading.module_loader.add_directory(d)
    for d in frame['module_utils']:
        loading.module_utils_loader.add_directory(d)
    context.CLIARGS = CLIArgs({name: frame['keywords'][name] for name in ('private_key_file', 'timeout', 'ssh_common_args', 'ssh_extra_args')})
    Display().verbosity = frame['task']['verbosity']
    variables = executor_variables(helper.channel, frame)
    loader = helper.files()
    loader.set_basedir(frame['basedir'])
    loader._vault = ControllerVault(helper.channel)
    around = Elsewhere()
    executor = TaskExecutor(Host(frame['host']), executor_task(frame, loader), variables, executor_context(frame), loader, loading, around, around)
    try:
        if hasattr(executor, '_task_templar'):
            return plain(executor._execute(executor._task_templar, variables))
        return plain(executor._execute(variables))  # before 2.19
    finally:
        loader.cleanup_all_tmp_files()
        if executor._connection is not None:
            report_connection(helper.channel, executor._connection)
            with contextlib.suppress(Exception):  # the task has its result
                executor._connection.close()


def report_connection(channel: Channel, connection: object) -> None:
    """Tells the controller of a socket to close later, and of passwords to keep out of the record."""
    options = {**connection._options, **getattr(connection.become, '_options', {})}
    passwords = [str(v) for k, v in options.items() if k.endswith(('password', '_pass')) and v and isinstance(v, str)]
    channel.send({'note': 'connection', 'socket': getattr(connection, '_socket_path', None), 'passwords': passwords})


def disconnect(helper: Helper, frame: dict) -> None:
    """Closes persistent connections."""
    from ansible.module_utils import connection
    for path in frame['sockets']:
        with contextlib.suppress(connection.ConnectionError):  # it has ended by itself
            connection.Connection(path).reset()


def plain(result):
    """A result as modules return it: without the objects that newer releases put into it."""
    out = dict(result)
    for kind in ('warnings', 'deprecations'):
        said = [w if isinstance(w, (str, dict)) else summary(w, kind) for w in out.pop(kind, None) or ()]
        if said:
            out[kind] = said
    if 'failed_modules' in out:  # of gather_facts
        out['failed_modules'] = {name: {k: v for k, v in plain(r).items() if k != '_module_failed'} for name, r in out['failed_modules'].items()}
    why = out.get('exception', '')
    if not isinstance(why, str):
        del out['exception']
        chain = why and why.event.chain
        out['_module_failed'] = bool(chain and chain.event.msg.startswith('Module failed'))
    return out


def summary(said, kind):
    msg = said.event.msg
    if kind == 'warnings':
        return msg
    return {'msg': msg, 'version': getattr(said, 'version', None), 'date': getattr(said, 'date', None)}


Helper.do_disconnect = disconnect
Helper.do_elsewhere = elsewhere
