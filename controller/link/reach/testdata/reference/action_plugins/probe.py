"""An action that connects to nothing and returns how it would."""
from ansible import constants as C
from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    _requires_connection = False

    def run(self, tmp=None, task_vars=None):
        connection = self._connection

        def option(*names):
            for name in names:
                try:
                    return connection.get_option(name)
                except KeyError:
                    continue
            return None

        name = connection._load_name.rpartition('.')[2]
        answer = {'local': name == 'local', 'variables': self._task.args, 'acting_port': task_vars.get('ansible_port')}
        if name != 'local':
            answer.update(
                host=option('host', 'remote_addr') or self._play_context.remote_addr,
                user=option('remote_user') or '',
                password=option('password') or self._play_context.password or '',
                key=option('private_key_file') or '',
                port=option('port') or 0,
                timeout=option('timeout'),
                retries=option('reconnection_retries') or 0,
                check=option('host_key_checking'),
                # Those of paramiko_ssh are none of its own.
                args=['', '', ''] if name == 'paramiko_ssh' else [option(k) or '' for k in ('ssh_args', 'ssh_common_args', 'ssh_extra_args')],
            )
        become = connection.become
        if become:
            me, other = self._get_remote_user(), become.get_option('become_user')
            if C.BECOME_ALLOW_SAME_USER or me != other or not (me or other):
                answer['become'] = [become._load_name.rpartition('.')[2]] + [
                    become.get_option(k) or '' for k in ('become_user', 'become_pass', 'become_exe', 'become_flags')]
        return answer
