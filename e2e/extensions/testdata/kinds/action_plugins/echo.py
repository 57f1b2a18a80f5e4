from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        super().run(tmp, task_vars)
        return self._execute_module("ansible.legacy.ping", {"data": self._task.args["text"]}, task_vars=task_vars)
