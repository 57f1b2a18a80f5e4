from ansible.plugins.callback import CallbackBase
from ansible.template import trust_as_template


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_NAME = "setter"

    def v2_playbook_on_play_start(self, play):
        self.manager = manager = play.get_variable_manager()
        play.vars["of_play"] = [trust_as_template("{{ word }}"), "{{ word }}"]
        manager._inventory.groups["web"].set_variable("of_group", 1)
        manager.extra_vars["of_run"] = 2
        for host in manager._inventory.get_hosts("all"):
            host.vars["of_host"] = manager.get_vars(play=play, host=host)["inventory_hostname"]
            manager.set_host_variable(host.name, "included", 3)
            manager.set_host_facts(host.name, {"gathered": 4})

    def v2_playbook_on_task_start(self, task, is_conditional):
        if task.name == "callbacks":
            for host in self.manager._inventory.get_hosts("all"):
                host.set_variable("task_keys", list(task._ds))
