"""Holds each task to check mode, as controller/engine/task/compare_guard.go does in Volant."""

import contextlib
import os
import re
import sys
from typing import Any

from .hooks import Hooks, wrap
from .records import plain

# The ways in which a module in Python or PowerShell loads that library.
MODULE_LIBRARY = re.compile(rb"(from|import) +(\.\.+ *|ansible\.|ansible_collections\.\S+\.plugins\.)module_utils"
                            rb"|#<<INCLUDE_ANSIBLE_MODULE_COMMON>>|# POWERSHELL_COMMON|(?i:#(Ansible)?Requires -)")


class Restrained(BaseException):
    """Ends an action that came to code which nothing holds to check mode. Actions do not catch it."""


def restrain(*args: Any, **kwargs: Any) -> Any:
    raise Restrained


def is_builtin(path: str) -> bool:
    """Reports whether an action plugin or a module is ansible-core's own."""
    package = os.path.realpath(sys.modules["ansible"].__path__[0])
    return os.path.realpath(os.path.dirname(path)) in (f"{package}/plugins/action", f"{package}/modules")


def ignores_check_mode(path: str) -> bool:
    """Reports whether a module lacks ansible-core's library, which stops modules that do not support check mode."""
    with open(path, "rb") as file:
        source = file.read()
    return b"\0" in source[:1024] or not MODULE_LIBRARY.search(source)


class Guard(Hooks):
    """Decides how each action and module runs, and notes what it was given."""

    def hook_actions(self) -> None:
        """Keeps action plugins from outside ansible-core, and modules without its library, from running, whoever calls them."""
        from ansible.plugins import loader
        from ansible.plugins.action import ActionBase

        @wrap(loader.action_loader, "get_with_context")
        def get_action(original: Any, name: str, *args: Any, **kwargs: Any) -> Any:
            if kwargs.get("class_only"):
                return original(name, *args, **kwargs)
            found = loader.action_loader.find_plugin_with_context(name, collection_list=kwargs.get("collection_list"))
            if not found.resolved or is_builtin(found.plugin_resolved_path):
                self.sends_files = self.task is not None and name.rpartition(".")[2] in ("copy", "unarchive")
                return original(name, *args, **kwargs)
            substitute = original("ansible.builtin.normal", *args, **kwargs)  # the plugin never gets the connection
            substitute.object.run = restrain
            return substitute

        @wrap(ActionBase, "_execute_module")
        def execute_module(
            original: Any, action: Any, module_name: str | None = None, module_args: Any = None, *args: Any, **kwargs: Any
        ) -> Any:
            name = str(module_name or action._task.action)
            path = loader.module_loader.find_plugin(name, collection_list=action._task.collections)
            if path and not is_builtin(path) and (not action._task.check_mode or ignores_check_mode(path)):
                raise Restrained
            restraint, required_file = self.restraint(name, action._task.args if module_args is None else module_args)
            if restraint == "run without diff":
                action._task.diff = False
            elif restraint != "run":
                raise Restrained
            if required_file:
                query = {"path": required_file, "follow": True, "get_checksum": False, "get_mime": False, "get_attributes": False}
                found = original(action, "ansible.builtin.stat", query, task_vars=kwargs.get("task_vars"))
                if not found.get("stat", {}).get("exists"):
                    raise Restrained
            return original(action, module_name, module_args, *args, **kwargs)

    def restraint(self, name: str, arguments: Any) -> tuple[str, str]:
        """Asks volant about a module that can write in check mode.

        See RestraintOf and RequiredFile in controller/inspect/compare/evidence.
        """
        module = name.rpartition(".")[2]
        if module not in self.request["writers"]:
            return "run", ""
        restraint, _, required_file = self.send({"module": module, "arguments": plain(arguments)}).partition(b"\n")
        return restraint.decode(), os.fsdecode(required_file)

    def guard(self, original: Any, executor: Any, *args: Any, **kwargs: Any) -> Any:
        """Puts the action of an item in check mode, and replaces it if strict_check would skip it."""
        task, call = executor._task, self.calls[-1]
        keywords = self.keywords(task)
        escapes = not task.check_mode
        task.check_mode = executor._play_context.check_mode = True
        task.retries, task.delay, task.async_val = task.retries and min(task.retries, 1), 0, 0
        handler, context = original(executor, *args, **kwargs)
        self.enter("arguments")  # older versions add module_defaults next
        name = str(task.resolved_action or task.action)

        @wrap(handler, "run")
        def run(action: Any, *args: Any, **kwargs: Any) -> Any:
            self.enter("action")
            call.update(arguments=plain(task.args), keywords=keywords | self.connection_keywords(executor, handler))
            try:
                if self.runs_for_real(name, task, call):
                    task.check_mode = executor._play_context.check_mode = False
                elif name == "ansible.builtin.pause" or escapes and not self.only_reads(name):
                    raise Restrained
                result = action(*args, **kwargs)
            except Restrained:
                call["not_evaluated"] = True
                result = {"changed": False, "skipped": True, "not_evaluated": True, "skip_reason": self.request["skip_reason"]}
            finally:
                task.check_mode = executor._play_context.check_mode = True
            call["changes"] = bool(result.get("changed"))  # before changed_when can hide that
            self.enter("result")
            return result

        return handler, context

    def keywords(self, task: Any) -> dict[str, Any]:
        """Returns the rendered keywords of a task, its loop and its play, before the guard overrides some."""
        play, names = self.iterator._play, self.request["keywords"]
        keywords = {name: getattr(task, "async_val" if name == "async" else name) for name in names["task"]}
        keywords |= {name: getattr(task.loop_control, name) if self.looped else None for name in names["loop"]}
        keywords |= {name: getattr(play, name) if name in play._ds else None for name in names["play"]}
        return dict(plain(keywords))

    def connection_keywords(self, executor: Any, handler: Any) -> dict[str, Any]:
        """Returns the keywords that variables can override, and the environment."""
        become = handler._connection.become
        environment: dict[str, Any] = {}
        with contextlib.suppress(Exception):  # the action reports an invalid environment
            handler._compute_environment_string(environment)
        return {
            "connection": str(handler._connection._load_name),
            "become": bool(become),
            "become_method": str(become._load_name) if become else "",
            "become_user": str(become.get_option("become_user", playcontext=executor._play_context) or "") if become else "",
            "environment": {str(k): str(v) for k, v in environment.items()},
        }

    def runs_for_real(self, name: str, task: Any, call: dict[str, Any]) -> bool:
        """Asks volant whether --run-read-only applies to the command as ansible-core has rendered it."""
        if not self.request["run_read_only"] or name not in ("ansible.builtin.command", "ansible.builtin.shell", "ansible.builtin.raw"):
            return False
        question = {"command": name, "changed_when": plain(task.changed_when), "registers": bool(task.register)}
        call["for_real"] = self.send(question | call) == b"run"
        return bool(call["for_real"])

    def only_reads(self, name: str) -> bool:
        if name.startswith("ansible.builtin."):
            return name.removeprefix("ansible.builtin.") in self.request["readers"]
        return "." in name and not name.startswith("ansible.legacy.") and name.endswith(("_info", "_facts"))
