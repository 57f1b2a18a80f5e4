"""Prints what a callback is given. With PROBE_RAISES=METHOD:EXCEPTION,..., those methods raise exceptions instead."""

import os

from ansible.plugins.callback import CallbackBase

from ..plugin_utils.probing import probe, throw

RAISES = dict(pair.split(":") for pair in os.environ.get("PROBE_RAISES", "").split(",") if pair)


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "notification"
    CALLBACK_NAME = "test.probes.probe"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self):
        super().__init__()
        throw(RAISES.get("init"))
        self.play = self.context = None

    def probe(self, method, place, **things):
        throw(RAISES.get(method))
        if RAISES:
            return
        if task := things.get("task"):
            place = f"{os.path.relpath(task.get_path())} {place}"
            things["role"] = task._role
        if task or "play" in things:
            things["task_vars"] = self.play.get_variable_manager().get_vars(play=self.play, host=things.get("host"), task=task)
        probe("callback", f"{method} {place}".strip(), **things)

    def probe_result(self, method, result):
        place = f"{result._result.get('item', '')} on {result._host}".strip()
        if hasattr(result._task, "notified_hosts"):
            result._task.notified_hosts = []  # Which hosts are left depends on timing.
        self.probe(method, place, result=result, task=result._task, host=result._host)

    def set_play_context(self, play_context):
        self.context = play_context

    def v2_playbook_on_start(self, playbook):
        self.probe("start", "", playbook=playbook, loader=playbook.get_loader())

    def v2_playbook_on_play_start(self, play):
        self.play = play
        things = {"variable_manager": play.get_variable_manager(), "loader": play._loader, "play_context": self.context}
        self.probe("play", play.get_name(), play=play, **things)

    def v2_playbook_on_task_start(self, task, is_conditional):
        self.probe("task", "", task=task)

    def v2_playbook_on_handler_task_start(self, task):
        self.probe("handler", "", task=task)

    def v2_playbook_on_include(self, included_file):
        included_file._hosts.sort(key=str)  # Both engines list them in the order of their results.
        self.probe("include", "", included_file=included_file, task=included_file._task)

    def v2_runner_on_ok(self, result):
        self.probe_result("ok", result)

    def v2_runner_item_on_ok(self, result):
        self.probe_result("item", result)

    def v2_runner_on_failed(self, result, ignore_errors=False):
        self.probe_result("failed", result)

    def v2_runner_on_skipped(self, result):
        self.probe_result("skipped", result)

    def v2_playbook_on_stats(self, stats):
        self.probe("stats", "", stats=stats)
