"""Follows each task through its stages, and sends its record."""

import contextlib
from collections.abc import Callable
from typing import Any

from .guard import Guard
from .hooks import wrap
from .records import describe, plain


class TaskHooks(Guard):
    """The hooks in the executor of tasks."""

    def hook_executor(self) -> None:
        from ansible.executor.task_executor import TaskExecutor
        from ansible.plugins.strategy import StrategyBase

        wrap(TaskExecutor, "run")(self.run_task)
        wrap(TaskExecutor, "_execute")(self.run_item)
        wrap(TaskExecutor, "_get_action_handler_with_module_context")(self.guard)
        wrap(StrategyBase, "_execute_meta")(self.run_meta)

        @wrap(TaskExecutor, "_run_loop")
        def run_loop(original: Any, *args: Any, **kwargs: Any) -> Any:
            self.looped = True
            return original(*args, **kwargs)

        @wrap(TaskExecutor, "_set_connection_options")
        def set_connection_options(original: Any, executor: Any, variables: Any, templar: Any) -> Any:
            rendered = self.calls[-1]["connection_variables"] = {}
            for name in self.request["connection_variables"]:
                with contextlib.suppress(Exception):  # it is not set, or the connection reports the error
                    rendered[name] = plain(templar.template(variables[name]))
            return original(executor, variables, templar)

    def hook_stages(self) -> None:
        """Notes the stage that an item has reached, and gives it one attempt."""
        from ansible.playbook.conditional import Conditional
        from ansible.playbook.task import Task

        @wrap(Task, "_post_validate_args")
        def render_arguments(original: Any, *args: Any, **kwargs: Any) -> Any:
            self.enter("arguments")
            rendered = original(*args, **kwargs)
            self.enter("keywords")
            return rendered

        if hasattr(Task, "_resolve_conditional_with_item"):
            @wrap(Task, "_resolve_conditional_with_item")
            def with_item(original: Any, task: Any, conditions: Any, *args: Any, **kwargs: Any) -> Any:
                return self.evaluate(conditions, lambda: original(task, conditions, *args, **kwargs))
        elif hasattr(Task, "_resolve_conditional"):
            @wrap(Task, "_resolve_conditional")
            def without_item(original: Any, task: Any, conditions: Any, *args: Any, **kwargs: Any) -> Any:
                return self.evaluate(conditions, lambda: (original(task, conditions, *args, **kwargs), None))[0]
        else:
            @wrap(Conditional, "evaluate_conditional_with_result")
            def with_result(original: Any, owner: Any, templar: Any, variables: Any) -> Any:
                self.templar = templar
                return self.evaluate(getattr(owner, "_when", None), lambda: original(owner, templar, variables))

    def evaluate(self, conditions: Any, original: Callable[[], tuple[bool, Any]]) -> tuple[bool, Any]:
        """Evaluates a list of conditions. Returns whether all hold, and else the one that does not."""
        if self.holds is None:  # the first list of an item is that of `when`
            self.enter("condition")
            result = original()
            self.holds = bool(result[0])
            if self.holds:
                self.enter("keywords")
            return result
        after_action = self.task is not None and self.calls[-1]["stage"] == "result"
        if not after_action or conditions is self.task.changed_when or conditions is self.task.failed_when:
            return original()
        try:
            self.calls[-1]["until"] = "true" if original()[0] else "false"
        except Exception:
            self.calls[-1]["until"] = "error"
        return True, None

    def run_meta(self, original: Any, strategy: Any, task: Any, play_context: Any, iterator: Any, target_host: Any) -> Any:
        self.holds = None
        results = original(strategy, task, play_context, iterator, target_host)
        if not task.implicit:
            result: dict[str, Any] = {"skipped": True, "false_condition": None} if self.holds is False else {}
            self.send(describe(task, target_host.name) | {"result": result})
        return results

    def run_task(self, original: Any, executor: Any) -> Any:
        task, host = executor._task, executor._host.name
        self.rescued = self.iterator.is_any_block_rescuing(self.iterator.get_state_for_host(host))
        record = describe(task, host)
        result = original(executor)
        self.ignore_failure(task, result)
        self.order_mounts(host, result)
        try:
            record["result"] = plain(result if isinstance(result, dict) else result.as_result_dict())
        except Exception:
            record["unreadable"] = True
        hidden = self.hidden if self.calls else bool(task.no_log)
        self.send(record | {"loop": self.looped, "hidden": hidden, "calls": self.calls, "plugins": sorted(self.plugins)})
        return result

    def run_item(self, original: Any, executor: Any, *args: Any, **kwargs: Any) -> Any:
        self.calls.append({"stage": "keywords"})
        self.task, self.holds, self.sends_files = executor._task, None, False
        try:
            result = original(executor, *args, **kwargs)
        finally:
            if executor._loop_eval_error is not None:
                self.enter("loop")
            elif self.holds:
                self.note_include()
            self.hidden = self.hidden or bool(executor._task.no_log)
            self.task = None
        self.ignore_failure(executor._task, result)
        return result

    def note_include(self) -> None:
        """Notes the arguments of an include, which has no action."""
        from ansible import constants

        if self.task.action not in (*constants._ACTION_INCLUDE_TASKS, *constants._ACTION_INCLUDE_ROLE):
            return
        arguments = {name: v for name, v in self.task.args.items() if name != "apply"}
        if self.templar:  # these versions render them later
            self.enter("arguments")
            with contextlib.suppress(Exception):  # and report the error then
                self.calls[-1]["arguments"] = plain(self.templar.template(arguments))
        elif self.task._finalized:
            self.enter("arguments")
            self.calls[-1]["arguments"] = plain(arguments)

    def order_mounts(self, host: str, result: Any) -> None:
        """Gives the fact ansible_mounts the order that it has in Volant. In ansible-core, it depends on which thread finishes first."""
        with contextlib.suppress(AttributeError, LookupError, TypeError, ValueError):  # most results have no mounts
            facts = result["ansible_facts"] if isinstance(result, dict) else result.ansible_facts
            facts["ansible_mounts"] = sorted(facts["ansible_mounts"], key=lambda m: self.request["mounts"][host].index(m["mount"]))

    def ignore_failure(self, task: Any, result: Any) -> None:
        """Lets the host continue after a failure that no block rescues, so that later tasks are compared."""
        if not self.rescued:
            task.ignore_errors = True
            if not isinstance(result, dict):
                result.ignore_errors = True
