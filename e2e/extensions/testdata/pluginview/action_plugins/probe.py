from ansible._internal._datatag._tags import TrustedAsTemplate, VaultedValue
from ansible.plugins.action import ActionBase
from ansible.template import trust_as_template


class ActionModule(ActionBase):
    calls = 0

    def run(self, tmp=None, task_vars=None):
        ActionModule.calls += 1
        args = self._task.args
        mine = task_vars.copy()
        mine.update(word="changed")
        return {
            "calls": ActionModule.calls,
            "holds": [self._templar.evaluate_conditional(c) for c in args.get("conditions", [])],
            "tags": [[TrustedAsTemplate.is_tagged_on(v), VaultedValue.is_tagged_on(v)] for v in args.get("values", [])],
            "back": args.get("values", []),
            "label": task_vars["hostvars"]["b"]["label"],
            "unrendered": task_vars["phrase"],
            "edited": self._templar.copy_with_new_env(available_variables=mine).template(trust_as_template("{{ phrase }}")),
        }
