"""The hooks in the process of ansible-playbook itself, and those that find the plugins that run."""

import os
from typing import Any

from .hooks import Hooks, wrap

# Plugins of ansible-core that can change something on the controller.
ACTIVE_LOOKUPS = ("lines", "password", "pipe", "url")
PLUGIN_TYPES = ("filter", "inventory", "lookup", "strategy", "test", "vars")


class CommandHooks(Hooks):
    """Supplies what the command line cannot, and keeps the run going."""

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
            if name == "v2_runner_on_failed" and kwargs.get("ignore_errors"):
                self.ignored.append(args[0])
            callbacks: list[Any] = [getattr(manager, "_stdout_callback", None), *manager._callback_plugins]
            for callback in callbacks:
                if hasattr(callback, "disabled") and os.path.realpath(callback._original_path) not in self.request["callbacks"]:
                    callback.disabled = True
                if not getattr(callback, "disabled", True):
                    self.plugins.add("callback " + os.path.basename(callback._original_path).removesuffix(".py"))
            original(manager, name, *args, **kwargs)

    def hook_failures(self) -> None:
        """Keeps an ignored failure of run_once, add_host or any_errors_fatal from stopping the other hosts."""
        from ansible.playbook.included_file import IncludedFile

        @wrap(IncludedFile, "process_include_results")
        def process_include_results(original: Any, results: list[Any], *args: Any, **kwargs: Any) -> Any:
            included = original(results, *args, **kwargs)
            # The strategy linear next looks for failures in the same list.
            results[:] = [result for result in results if not any(result is failure for failure in self.ignored)]
            self.ignored.clear()
            return included

    def hook_plugins(self) -> None:
        """Notes the plugins that check mode does not restrain, and the checksums of the files that actions send."""
        from ansible.parsing.dataloader import DataLoader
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

        wrap(loader.Jinja2Loader, "get_with_context")(note)

        @wrap(loader.PluginLoader, "get_with_context")
        def get_plugin(original: Any, plugins: Any, *args: Any, **kwargs: Any) -> Any:
            if isinstance(plugins, loader.Jinja2Loader):  # it loads every file of a collection to find one filter
                return original(plugins, *args, **kwargs)
            return note(original, plugins, *args, **kwargs)

        @wrap(DataLoader, "get_real_file")
        def get_real_file(original: Any, *args: Any, **kwargs: Any) -> Any:
            path = original(*args, **kwargs)
            if self.sends_files and self.calls[-1]["stage"] == "action":
                self.calls[-1].setdefault("checksums", []).append(hashing.checksum(path))
            return path
