from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_TYPE = "notification"
    CALLBACK_NEEDS_ENABLED = True

    def v2_runner_on_ok(self, result):
        values = [r.get("stdout") for r in result.result.get("results", [result.result])]
        self._display.display(f"callback: ok {result.host.name} {result.task_name} {result.is_changed()} {values}")

    def v2_runner_on_failed(self, result, ignore_errors=False):
        self._display.display(f"callback: failed {result.task_name} {bool(result.exception)} {ignore_errors} {result.result['msg']}")

    def v2_playbook_on_stats(self, stats):
        self._display.display(f"callback: {stats.summarize('agent')['ignored']} ignored")
