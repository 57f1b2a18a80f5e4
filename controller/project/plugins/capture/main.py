"""Runs ansible-playbook for `volant compare`: holds each task to check mode and reports what it was given and returned.

It supports ansible-core 2.16 and newer. The only argument is a Unix socket. The first connection to it receives the
request, which has the passwords. Each later one carries one JSON object: see record in controller/inspect/compare.
An object with the key "command" or "module" is a question, which gets an answer.
"""

import contextlib
import json
import os
import shutil
import socket
import sys
import tempfile
import traceback
from collections.abc import Callable
from typing import Any

from .command import CommandHooks
from .records import hook_files
from .tasks import TaskHooks

# The tasks of the self-test. Each leaves a file unless the guard works.
SELF_TEST = ("ansible.builtin.raw: touch {0}/raw", "ansible.builtin.script: {0}/script.sh",
             "ansible.builtin.file: path={0}/module state=touch",
             "{{self_test_info: , check_mode: true}}", "{{ansible.builtin.shell: id, check_mode: true}}")
# The action plugin of the self-test. It also replaces the action command, which shell calls.
SELF_TEST_PLUGIN = """from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return self._low_level_execute_command("touch {0}/plugin")
"""


class Capture(CommandHooks, TaskHooks):
    """All hooks in ansible-core."""

    def install(self) -> None:
        self.hook_command()
        self.hook_failures()
        hook_files()
        self.hook_plugins()
        self.hook_actions()
        self.hook_executor()
        self.hook_stages()


def playbook(request: dict[str, Any], arguments: list[str], send: Callable[[dict[str, Any]], bytes]) -> None:
    """Runs ansible-playbook with the hooks, and exits."""
    sys.argv = arguments
    from ansible.cli.playbook import main

    Capture(request, send).install()
    main(arguments)


def guard_works(request: dict[str, Any]) -> bool:
    """Runs tasks with `check_mode: false`, and action plugins, on this machine, with the user's configuration. None may take effect."""
    with tempfile.TemporaryDirectory() as directory:
        with open(f"{directory}/script.sh", "w") as file:
            file.write(f"#!/bin/sh\ntouch {directory}/script\n")
        with open(f"{directory}/test.yml", "w") as file:
            file.write("- hosts: all\n  gather_facts: false\n  become: false\n  check_mode: false\n  tags: always\n  tasks:\n")
            file.writelines(f"  - {task.format(directory)}\n" for task in SELF_TEST)
        os.mkdir(f"{directory}/action_plugins")
        for name in ("self_test_info", "command"):
            with open(f"{directory}/action_plugins/{name}.py", "w") as file:
                file.write(SELF_TEST_PLUGIN.format(directory))

        def send(record: dict[str, Any]) -> bytes:
            if any(call.get("not_evaluated") for call in record.get("calls", [])):
                os.mkdir(f"{directory}/skipped-{record['action']}")
            elif record.get("result", {}).get("failed") or record.get("result", {}).get("unreachable"):
                print(f"{record['action']}: {record['result'].get('msg')}", file=sys.stderr, flush=True)
            return b""

        child = os.fork()
        if child == 0:
            try:
                os.environ["ANSIBLE_STDOUT_CALLBACK"] = "default"  # the configured one may be beside the user's playbook
                arguments = ["ansible-playbook", "--check", "-i", "localhost,", "-c", "local", f"{directory}/test.yml"]
                playbook(request | {"omitted_hosts": [], "callbacks": []}, arguments, send)
            except SystemExit as stop:  # os._exit does not print what Python would
                if isinstance(stop.code, str):
                    print(stop.code, file=sys.stderr, flush=True)
            except Exception:
                traceback.print_exc()
            finally:
                with contextlib.suppress(Exception):
                    shutil.rmtree(sys.modules["ansible.constants"].DEFAULT_LOCAL_TMP)
                os._exit(0)
        os.waitpid(child, 0)
        found = set(os.listdir(directory))
        return sum(name.startswith("skipped-") for name in found) == len(SELF_TEST) and not found & {"raw", "script", "module", "plugin"}


def capture(address: str) -> None:
    def send(record: dict[str, Any]) -> bytes:
        try:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect(address)
                connection.sendall(json.dumps(record).encode())
                if "command" not in record and "module" not in record:
                    return b""
                connection.shutdown(socket.SHUT_WR)
                return connection.makefile("rb").read()
        except OSError:  # volant has ended
            os._exit(1)

    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(address)
        request = json.load(connection.makefile("rb"))
    request["ssh_directory"] = os.path.join(os.path.dirname(address), "ssh")
    if not guard_works(request):
        sys.exit("The self-test of the guard that holds ansible-playbook to check mode failed, so the playbook was not started.")
    playbook(request, request["arguments"], send)
