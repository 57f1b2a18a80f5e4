"""Prints what an action is given. With `raises` it raises an exception instead, and with `returns` it returns that."""

from ansible.plugins.action import ActionBase

from ..plugin_utils.probing import probe, throw


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        task, connection = self._task, self._connection
        throw(task.args.get("raises"))
        if "returns" in task.args:
            return task.args["returns"]
        host = task_vars["inventory_hostname"]
        probe(
            "action",
            f"{task.args['place']} on {host}",
            task=task,
            role=lambda: task._role,
            parent=lambda: task._parent,
            play=lambda: task.get_play(),
            play_context=self._play_context,
            connection=connection,
            shell=lambda: connection._shell,
            become=lambda: connection.become,
            loader=self._loader,
            templar=self._templar,
            shared_loader_obj=self._shared_loader_obj,
            task_vars=task_vars,
            hostvars=lambda: task_vars["hostvars"][host],
        )
        return {"changed": task.args["place"] == "role"}
