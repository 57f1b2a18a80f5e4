# Sends a controller file to the host, in the way that it is told.
import os

from ansible.plugins.action import ActionBase
from ansible.plugins.loader import connection_loader


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        result = super().run(tmp, task_vars)
        args = self._task.args
        src, way = args.get('src') or task_vars.get('sends_src'), args['way']
        if way == 'needle':
            src = self._find_needle('files', src)
        if way in ('needle', 'transfer'):
            self._transfer_file(src, '/tmp/x')
        elif way == 'read':
            with open(src) as f:
                self._low_level_execute_command('echo ' + f.read())
        elif way == 'fetch':
            self._connection.fetch_file('/tmp/x', src)
        elif way == 'remote':  # a path of the host
            result.update(self._execute_module('file', dict(path=src), task_vars=task_vars))
        elif way in ('local', 'local command'):
            self._connection = connection_loader.get('local', self._play_context)
            if way == 'local':
                result.update(self._execute_module('ansible.legacy.stat', dict(path=src), task_vars=task_vars))
            else:
                result.update(self._low_level_execute_command('cat ' + src))
        return result
