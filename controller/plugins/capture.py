"""Runs ansible-playbook for `volant compare`: holds each task to check mode and reports what it was given and returned.

It supports ansible-core 2.16 and newer. The only argument is a Unix socket. The first connection to it receives the
request, which has the passwords. Each later one carries one JSON object: see record in controller/compare.
"""

import contextlib
import datetime
import json
import os
import re
import shutil
import socket
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence, Set
from typing import Any

# The tasks of the self-test. Each leaves a file unless the guard works.
SELF_TEST = ("raw: touch {0}/raw", "script: {0}/script.sh", "file: path={0}/module state=touch")
# Plugins of ansible-core that can change something on the controller.
ACTIVE_LOOKUPS = ("lines", "password", "pipe", "url")
# The ways in which a module in Python or PowerShell loads that library.
MODULE_LIBRARY = re.compile(rb"(from|import) +(\.\.+ *|ansible\.|ansible_collections\.\S+\.plugins\.)module_utils"
                            rb"|#<<INCLUDE_ANSIBLE_MODULE_COMMON>>|# POWERSHELL_COMMON|(?i:#(Ansible)?Requires -)")
PLUGIN_TYPES = ("action", "filter", "inventory", "lookup", "strategy", "test", "vars")


def wrap(owner: Any, name: str) -> Callable[[Any], None]:
    """Replaces owner.name with the decorated function, which gets the original as its first argument."""
    original = getattr(owner, name)

    def replace(function: Any) -> None:
        setattr(owner, name, lambda *args, **kwargs: function(original, *args, **kwargs))

    return replace


def plain(v: Any) -> Any:
    """Returns v in the types of JSON."""
    if v is None or isinstance(v, bool | int | float | str):
        return v
    if isinstance(v, bytes):
        return v.decode(errors="surrogateescape")
    if isinstance(v, datetime.date | datetime.time):
        return v.isoformat()
    if isinstance(v, Mapping):
        return {k if k is None or isinstance(k, int | float | str) else plain(k): plain(e) for k, e in v.items()}
    if isinstance(v, Sequence | Set) and not hasattr(v, "_ciphertext"):
        return [plain(e) for e in v]
    return str(v)


def ignores_check_mode(action: Any) -> bool:
    """Reports whether an action runs a module that lacks ansible-core's library, which stops modules that do not support check mode."""
    path = action._shared_loader_obj.module_loader.find_plugin(action._task.action, collection_list=action._task.collections)
    if not path or not type(action).__module__.endswith(".normal"):
        return False
    with open(path, "rb") as file:
        source = file.read()
    return b"\0" in source[:1024] or not MODULE_LIBRARY.search(source)


class Capture:
    """The hooks in ansible-core. Workers inherit them, and each has its own copy of the state."""

    def __init__(self, request: dict[str, Any], send: Callable[[dict[str, Any]], None]) -> None:
        self.request, self.send = request, send
        self.iterator: Any = None
        self.plugins: set[str] = set()
        self.calls: list[dict[str, Any]] = []  # one for each item of the worker's task
        self.looped = self.hidden = self.rescued = False

    def install(self) -> None:
        self.hook_command()
        self.hook_plugins()
        self.hook_executor()

    def hook_command(self) -> None:
        """Supplies the passwords and the hosts, and silences the callbacks."""
        from ansible import cli, template
        from ansible.executor.play_iterator import PlayIterator
        from ansible.executor.task_queue_manager import TaskQueueManager
        from ansible.inventory.manager import InventoryManager
        from ansible.parsing.vault import VaultSecret
        from ansible.plugins import AnsiblePlugin
        from ansible.utils import unsafe_proxy

        vault, omitted = self.request["vault"], set(self.request["omitted_hosts"])
        passwords = tuple(p or None for p in self.request["passwords"])
        if not hasattr(template, "trust_as_template"):
            passwords = tuple(unsafe_proxy.wrap_var(passwords))
        cli.CLI.ask_passwords = staticmethod(lambda: passwords)
        cli.CLI.build_vault_ids = staticmethod(lambda *args, **kwargs: [f"{s['id']}@{i}" for i, s in enumerate(vault)])
        cli.get_file_vault_secret = lambda filename, **kwargs: VaultSecret(bytes.fromhex(vault[int(filename)]["key"]))

        @wrap(InventoryManager, "get_hosts")
        def get_hosts(original: Any, inventory: Any, pattern: Any = "all", ignore_limits: bool = False, *args: Any, **kwargs: Any) -> Any:
            hosts = original(inventory, pattern, ignore_limits, *args, **kwargs)
            if ignore_limits or not inventory._sources:  # the lookup inventory_hostnames has an inventory without sources
                return hosts
            return [h for h in hosts if h.name not in omitted]

        @wrap(AnsiblePlugin, "get_option")
        def get_option(original: Any, plugin: Any, option: str, *args: Any, **kwargs: Any) -> Any:
            if option == "control_path_dir":  # an SSH connection of an earlier run has the environment and the groups of its time
                return self.request["ssh_directory"]
            return original(plugin, option, *args, **kwargs)

        @wrap(PlayIterator, "__init__")
        def new_iterator(original: Any, iterator: Any, *args: Any, **kwargs: Any) -> None:
            original(iterator, *args, **kwargs)
            self.iterator = iterator

        @wrap(TaskQueueManager, "send_callback")
        def send_callback(original: Any, manager: Any, name: str, *args: Any, **kwargs: Any) -> None:
            if name == "v2_playbook_on_stats":
                self.send({"finished": True, "plugins": sorted(self.plugins)})
            callbacks: list[Any] = [getattr(manager, "_stdout_callback", None), *manager._callback_plugins]
            for callback in callbacks:
                if hasattr(callback, "disabled") and os.path.realpath(callback._original_path) not in self.request["callbacks"]:
                    callback.disabled = True
            original(manager, name, *args, **kwargs)

    def hook_plugins(self) -> None:
        """Notes the plugins that check mode does not restrain, and the checksums of the files that actions send."""
        from ansible.plugins import loader
        from ansible.utils import hashing

        def note(original: Any, plugins: Any, *args: Any, **kwargs: Any) -> Any:
            found = original(plugins, *args, **kwargs)
            name = str(getattr(found.object, "ansible_name", ""))
            builtin = str(getattr(found.object, "_original_path", "")).startswith(os.path.dirname(loader.__file__) + "/")
            short = name.removeprefix("ansible.builtin.").removeprefix("ansible.legacy.")
            if name and plugins.type in PLUGIN_TYPES and (not builtin or plugins.type == "lookup" and short in ACTIVE_LOOKUPS):
                self.plugins.add(f"{plugins.type} {short}")
            return found

        wrap(loader.PluginLoader, "get_with_context")(note)
        wrap(loader.Jinja2Loader, "get_with_context")(note)

        @wrap(hashing, "checksum")
        def checksum(original: Any, *args: Any, **kwargs: Any) -> Any:
            digest = original(*args, **kwargs)
            if self.calls:
                self.calls[-1].setdefault("checksums", []).append(digest)
            return digest

    def hook_executor(self) -> None:
        from ansible.executor.task_executor import TaskExecutor

        wrap(TaskExecutor, "run")(self.run_task)
        wrap(TaskExecutor, "_execute")(self.run_item)
        wrap(TaskExecutor, "_get_action_handler_with_module_context")(self.guard)

        @wrap(TaskExecutor, "_run_loop")
        def run_loop(original: Any, *args: Any, **kwargs: Any) -> Any:
            self.looped = True
            return original(*args, **kwargs)

    def run_task(self, original: Any, executor: Any) -> Any:
        task, host = executor._task, executor._host.name
        self.rescued = self.iterator.is_any_block_rescuing(self.iterator.get_state_for_host(host))
        name = plain(dict(getattr(task, "_ds", None) or {}).get("name") or task.action)  # as written: a rendered name may have a secret
        record = {"host": host, "path": task.get_path(), "name": name, "action": task.action, "registers": bool(task.register)}
        result = original(executor)
        self.ignore_failure(task, result)
        self.order_mounts(host, result)
        try:
            record["result"] = plain(result if isinstance(result, dict) else result.as_result_dict())
        except Exception:
            record["unreadable"] = True
        self.send(record | {"loop": self.looped, "hidden": self.hidden, "calls": self.calls, "plugins": sorted(self.plugins)})
        return result

    def run_item(self, original: Any, executor: Any, *args: Any, **kwargs: Any) -> Any:
        self.calls.append({})
        try:
            result = original(executor, *args, **kwargs)
        finally:
            self.hidden = self.hidden or bool(executor._task.no_log)
        self.ignore_failure(executor._task, result)
        return result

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

    def guard(self, original: Any, executor: Any, *args: Any, **kwargs: Any) -> Any:
        """Puts the action of an item in check mode, and replaces it if strict_check would skip it."""
        task, call = executor._task, self.calls[-1]
        escapes = not task.check_mode
        task.check_mode = executor._play_context.check_mode = True
        task.until, task.retries, task.async_val = [], None, 0
        handler, context = original(executor, *args, **kwargs)
        name = str(task.resolved_action or task.action)
        skip = name == "ansible.builtin.pause" or escapes and not self.only_reads(name) or ignores_check_mode(handler)

        @wrap(handler, "run")
        def run(action: Any, *args: Any, **kwargs: Any) -> Any:
            call.update(arguments=plain(task.args), delegate_to=plain(task.delegate_to) or "", not_evaluated=skip)
            become = handler._connection.become
            call["become_user"] = str(become.get_option("become_user", playcontext=executor._play_context) or "") if become else ""
            with contextlib.suppress(Exception):  # the action reports an invalid environment
                environment: dict[str, Any] = {}
                handler._compute_environment_string(environment)
                call["environment"] = {str(k): str(v) for k, v in environment.items()}
            if skip:
                return {"changed": False, "skipped": True, "not_evaluated": True, "skip_reason": self.request["skip_reason"]}
            return action(*args, **kwargs)

        return handler, context

    def only_reads(self, name: str) -> bool:
        if name.startswith("ansible.builtin."):
            return name.removeprefix("ansible.builtin.") in self.request["readers"]
        return "." in name and not name.startswith("ansible.legacy.") and name.endswith(("_info", "_facts"))


def playbook(request: dict[str, Any], arguments: list[str], send: Callable[[dict[str, Any]], None]) -> None:
    """Runs ansible-playbook with the hooks, and exits."""
    sys.argv = arguments
    from ansible.cli.playbook import main

    Capture(request, send).install()
    main(arguments)


def guard_works(request: dict[str, Any]) -> bool:
    """Runs tasks with `check_mode: false` on this machine, with the user's configuration. None may take effect."""
    with tempfile.TemporaryDirectory() as directory:
        with open(f"{directory}/script.sh", "w") as file:
            file.write(f"#!/bin/sh\ntouch {directory}/script\n")
        with open(f"{directory}/test.yml", "w") as file:
            file.write("- hosts: all\n  gather_facts: false\n  become: false\n  check_mode: false\n  tags: always\n  tasks:\n")
            file.writelines(f"  - ansible.builtin.{task.format(directory)}\n" for task in SELF_TEST)

        def send(record: dict[str, Any]) -> None:
            if any(call.get("not_evaluated") for call in record.get("calls", [])):
                os.mkdir(f"{directory}/skipped-{record['action']}")

        child = os.fork()
        if child == 0:
            try:
                arguments = ["ansible-playbook", "--check", "-i", "localhost,", "-c", "local", f"{directory}/test.yml"]
                playbook(request | {"omitted_hosts": [], "callbacks": []}, arguments, send)
            finally:
                with contextlib.suppress(Exception):
                    shutil.rmtree(sys.modules["ansible.constants"].DEFAULT_LOCAL_TMP)
                os._exit(0)
        os.waitpid(child, 0)
        found = set(os.listdir(directory))
        return sum(name.startswith("skipped-") for name in found) == len(SELF_TEST) and not found & {"raw", "script", "module"}


def capture(address: str) -> None:
    def send(record: dict[str, Any]) -> None:
        try:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect(address)
                connection.sendall(json.dumps(record).encode())
        except OSError:  # volant has ended
            os._exit(1)

    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(address)
        request = json.load(connection.makefile("rb"))
    request["ssh_directory"] = os.path.join(os.path.dirname(address), "ssh")
    if not guard_works(request):
        sys.exit("The self-test of the guard that holds ansible-playbook to check mode failed, so the playbook was not started.")
    playbook(request, request["arguments"], send)


if __name__ == "__main__":
    capture(sys.argv[1])
