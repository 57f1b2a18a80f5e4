from ansible.plugins.action import ActionBase, VariableLayer


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self.register_host_variables({"remembered": self._task.args["text"]})
        self.register_host_variables({"remembered_fact": task_vars["inventory_hostname"]}, VariableLayer.CACHEABLE_FACT)
        self.add_group("remembering", parent_group_names=["all"])
        self.add_group("remembering_too", parent_group_names=["all"])
        for name in "first", "second":
            self.add_host(name, host_vars={"order": name}, parent_group_names=["added"])
        return {}
