from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    BYPASS_HOST_LOOP = True

    def run(self, tmp=None, task_vars=None):
        self._display.warning("from an action")
        return {"host": task_vars["inventory_hostname"], "collections": self._task.collections}
