

# Action plugins: ansible-core's own ActionBase, whose ways to the host are the
# controller's link to it.

def bridge(channel):
    """Makes the classes that action plugins work with."""
    from ansible import constants
    from ansible.errors import AnsibleActionFail, AnsibleActionSkip

    login = None  # of the running action

    def diverted(action):
        """Reports whether the agent serves an action's connection. A plugin may make one of its own, such as local."""
        return getattr(action._connection, 'served_by_agent', False)

    def raw(cmd, executable=None, in_data=None, scratch=False):
        more = {'stdin': base64.b64encode(in_data.encode() if isinstance(in_data, str) else in_data).decode()} if in_data else {}
        got = channel.ask('raw', cmd=os.fsdecode(cmd), executable=executable or '', scratch=scratch, **more)
        return got['rc'], os.fsencode(str(got['stdout'])), os.fsencode(str(got['stderr']))

    def exec_command(cmd, in_data=None, sudoable=True):
        gate.change(os.fsdecode(cmd))
        return raw(cmd, in_data=in_data)

    def put_file(in_path, out_path):
        guard.sent(in_path)
        gate.allow(login.shell.tmpdir)
        gate.write(out_path)
        channel.ask('put', path=os.path.abspath(os.fsdecode(in_path)), dest=os.fsdecode(out_path), scratch=is_within(out_path, login.shell.tmpdir))

    def fetch_file(in_path, out_path):
        guard.sent(out_path)
        gate.write(out_path)
        channel.ask('get', path=os.fsdecode(in_path), dest=os.path.abspath(os.fsdecode(out_path)))

    ways_to_host = {'exec_command': exec_command, 'put_file': put_file, 'fetch_file': fetch_file, 'reset': lambda: channel.ask('reset'),
                    '_connect': lambda: login.connection, 'close': lambda: None, 'served_by_agent': True}

    def execute_module(self, module_name=None, module_args=None, tmp=None, task_vars=None, persist_files=False,
                       delete_remote_tmp=None, wrap_async=False, **kwargs):
        args = self._task.args if module_args is None else module_args
        if self._connection.transport == 'local':
            guard.module(module_name or self._task.action, encode(args))
        if not diverted(self):
            for environment in self._task.environment or ():
                check_local_environment(environment if isinstance(environment, dict) else {})
            if not self._task.check_mode:
                gate.change()
            with guard.trusting(), gate.opened():
                result = own_module(self, module_name=module_name, module_args=module_args, tmp=tmp, task_vars=task_vars,
                                    persist_files=persist_files, delete_remote_tmp=delete_remote_tmp, wrap_async=wrap_async, **kwargs)
            return core.module_result(result)
        if kwargs.get('ignore_unknown_opts'):  # ActionBase's own stat asks for what only win_stat knows
            args = {k: v for k, v in args.items() if k != 'get_size'}
        return channel.ask('module', name=module_name or self._task.action, args=encode(args), background=bool(wrap_async))

    def low_level(self, cmd, sudoable=True, in_data=None, executable=None, encoding_errors='surrogate_then_replace', chdir=None, **kwargs):
        gate.command(text(cmd), self._connection._shell.tmpdir)
        if not diverted(self):
            if sys._getframe(1).f_globals.get('__name__') != 'ansible.plugins.action':
                guard.module('shell', {'cmd': cmd})
            if not executable and self._play_context.executable in login.given.get('foreign', ()):
                guard.refuse('command', self._play_context.executable)  # the shell of the host would run here
            with guard.trusting(), gate.opened():
                return own_command(self, cmd, sudoable, in_data, executable, encoding_errors, chdir, **kwargs)
        if chdir:
            cmd = self._connection._shell.append_command('cd %s' % chdir, cmd)
        if login.said['shell'] != 'sh':  # the command is in the syntax of that shell
            executable = executable or self._play_context.executable
        rc, out, err = raw(cmd, executable, in_data, is_scratch_command(sys._getframe(1), self._connection._shell.tmpdir))
        if process_result := kwargs.get('process_result'):
            rc, out, err = process_result(rc, out, err)
        out, err = core.literal(text(out)), core.literal(text(err))
        return dict(rc=rc, stdout=out, stdout_lines=out.splitlines(), stderr=err, stderr_lines=err.splitlines())

    def text(v):
        return os.fsdecode(v) if isinstance(v, bytes) else v

    def searching(self, needle):
        if needle is not None:
            guard.sent(needle, self._loader.get_basedir())

    own_module, own_command = core.override_actions(execute_module, low_level, searching, diverted)
    core.divert_module_secrets(channel.ask)
    prepare_classes()

    def run(helper, frame):
        nonlocal login
        said, variables, loader = frame['task'], Vars(channel), helper.files(frame['basedir'])
        task = Objects(channel.ask, loader, variable_manager).running_task(said, decode(frame['args']))
        login = Login(channel.ask, task, said, ways_to_host)
        action = loading.action_loader.get(frame['name'], task=task, connection=login.connection, play_context=login.play_context,
                                           loader=loader, templar=Templar(loader=loader, variables=variables), shared_loader_obj=loading)
        if action is None:
            raise AnsibleError('The action plugin %r was not found.' % frame['name'])
        Display().verbosity = said['verbosity']
        if frame.get('read_only'):
            gate.close(lambda cmd: channel.ask('admit', cmd=cmd), login.connection.transport == 'local', constants.DEFAULT_LOCAL_TMP)
        try:
            result = core.run_action(action, variables, said['host'])
            # Of the keywords that an action may change, these two decide what is shown.
            if is_filled(task) and task.no_log is True and isinstance(result, dict):
                result = {**result, '_ansible_no_log': True}
            return {'result': result, 'diff': task.diff}
        except NotAdmitted:
            return {'result': {}}  # the controller skips the task
        except AnsibleActionSkip as ex:
            return {'skip': report(ex)[0]['msg'], 'result': getattr(ex, 'result', None) or {}}
        except core.check_mode_errors() as ex:
            return {'result': {**ex.result, 'changed': False, 'msg': ex.message}}
        except AnsibleActionFail as ex:
            return {'fail': report(ex), 'during': bool(ex.__context__ and not ex.__cause__),
                    'result': getattr(ex, 'result', None) or {}}
        finally:
            gate.open()
            action.cleanup()
            loader.cleanup_all_tmp_files()

    return run


def start():
    try:
        main()
    except (Gone, KeyboardInterrupt):
        pass


start()
