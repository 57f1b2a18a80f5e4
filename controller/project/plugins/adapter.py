"""The adapter to ansible-core: every use of its private API on the controller is in this file, objects.py, shortcuts.py or capture/.

It supports ansible-core 2.16 and newer. Two changes of that API matter, and both are detected
by feature: data tags (2.19) and unified task results (2.21). TestPrivateAPI keeps private names out of other files,
and TestPluginKinds runs every kind of plugin against a given core.
"""

import contextlib
import copy
import inspect
import os
import sys
import threading
import types
from collections.abc import Callable, Iterator, Mapping
from typing import Any

Decrypt = Callable[[bytes], bytes]
# The methods of ActionBase that override_actions replaces.
OVERRIDDEN = ("_execute_module", "_low_level_execute_command", "_find_needle", "_fixup_perms2", "_remote_expand_user")


class Values:
    """Tags on values: trust, origin and encryption."""

    tagged = False  # this core has data tags
    made_unsafe = False  # literal has marked a text

    def load_values(self) -> None:
        from ansible import template

        self.tagged = hasattr(template, "trust_as_template")
        if not self.tagged:
            from ansible.parsing.yaml.objects import AnsibleVaultEncryptedUnicode
            from ansible.utils.unsafe_proxy import AnsibleUnsafeText

            self.Encrypted, self._unsafe = AnsibleVaultEncryptedUnicode, AnsibleUnsafeText
            return
        from ansible._internal._datatag import _tags
        from ansible.parsing.vault import EncryptedString

        self.Encrypted, self._tags = EncryptedString, _tags
        sample = _tags.TrustedAsTemplate().tag("x")  # tag() takes several times as long as making its result
        self._text, self._make_text, self._trust = type(sample), type(sample)._instance_factory, sample._ansible_tags_mapping

    def trusted(self, text: str) -> Any:
        """Returns text that ansible-core may render."""
        return self._make_text(text, self._trust) if self.tagged else text

    def literal(self, text: str) -> Any:
        """Returns text that ansible-core never renders. Without tags, it renders any text that is not marked."""
        if self.tagged or "{" not in text:
            return text
        self.made_unsafe = True
        return self._unsafe(text)

    def is_trusted(self, text: str) -> bool:
        return bool(self._tags.TrustedAsTemplate.is_tagged_on(text)) if self.tagged else not isinstance(text, self._unsafe)

    def is_only_trusted(self, v: Any) -> bool:
        """Reports whether trusted made v, in a core with tags."""
        return type(v) is self._text and v._ansible_tags_mapping is self._trust

    def origin(self, v: object) -> Any:
        """Returns where v was written, or None."""
        return self._tags.Origin.get_tag(v) if self.tagged else None

    def read_from_file(self, text: str) -> bool:
        """Reports whether ansible-core's loader made the text."""
        if self.tagged:
            return bool(getattr(self.origin(text), "path", None))
        return str(getattr(text, "_data_source", "")).startswith("/")

    def with_origin(self, v: object, file: str, line: int, column: int) -> Any:
        """Returns v tagged with where it was written."""
        if not self.tagged:
            return v
        place = {"path" if file.startswith("/") else "description": file}
        return self._tags.Origin(line_num=line or None, col_num=column or None, **place).tag(v)

    def encrypted(self, ciphertext: str) -> Any:
        return self.Encrypted(ciphertext=ciphertext)

    def ciphertext(self, encrypted: Any) -> str:
        text = encrypted._ciphertext
        return str.__str__(text) if isinstance(text, str) else str(text.decode())

    def decrypt(self, encrypted: Any) -> Any:
        return encrypted._decrypt()

    def decrypted(self, text: str, ciphertext: str) -> Any:
        """Returns text that remembers its ciphertext."""
        return self._tags.VaultedValue(ciphertext=ciphertext).tag(text) if self.tagged else self.literal(text)

    def decrypted_from(self, text: str) -> str | None:
        tag = self._tags.VaultedValue.get_tag(text)
        return None if tag is None else str.__str__(tag.ciphertext)

    def deprecation_of(self, text: str) -> Any:
        """Returns the tag that deprecate_value gave text, or None."""
        return sys.modules["ansible.module_utils._internal._datatag._tags"].Deprecated.get_tag(text)

    def decrypt_values_with(self, decrypt: Decrypt) -> None:
        if self.tagged:
            self.Encrypted._decrypt = lambda v: self.decrypted(decrypt(v._ciphertext.encode()).decode(), v._ciphertext)
        else:  # each value has its own vault
            vault = types.SimpleNamespace(decrypt=lambda data, **kwargs: decrypt(data if isinstance(data, bytes) else data.encode()))
            self.Encrypted.vault = property(lambda v: vault, lambda v, ignored: None)
        self.report_decryptions(decrypt)

    @staticmethod
    def report_decryptions(decrypt: Decrypt) -> None:
        """Has the controller repeat what a plugin's own VaultLib decrypts, or records would have that text unmasked."""
        from ansible.errors import AnsibleError
        from ansible.parsing.vault import VaultLib

        own = VaultLib.decrypt_and_get_vault_id

        def reporting(vault: Any, vaulttext: str | bytes, *args: object, **kwargs: object) -> Any:
            result = own(vault, vaulttext, *args, **kwargs)
            with contextlib.suppress(AnsibleError):  # the password may be the plugin's own
                decrypt(vaulttext if isinstance(vaulttext, bytes) else vaulttext.encode())
            return result

        VaultLib.decrypt_and_get_vault_id = reporting


class Templating(Values):
    """The template engine, its lazy containers and its markers for undefined values."""

    omit: object = None

    def load_templating(self) -> None:
        from ansible.vars.hostvars import HostVars, HostVarsVars

        self.HostVars, self.HostVarsVars = HostVars, HostVarsVars
        if not self.tagged:
            return
        from ansible._internal._templating import _engine, _jinja_common, _lazy_containers, _utils

        self._engine, self._common, self._context = _engine, _jinja_common, _utils.TemplateContext
        self.Lazy, self.omit = _lazy_containers._AnsibleLazyTemplateMixin, _utils.Omit

    def current_templar(self) -> Any:
        """Returns the engine that is rendering, or None."""
        context = self._context.current(optional=True) if self.tagged else None
        return context and context.templar

    def rendering(self, templar: Any) -> Any:
        """Returns the context manager in which a template calls its plugins."""
        if not self.tagged:
            return contextlib.nullcontext()
        return self._context(template_value="", templar=templar._engine, options=self._engine.TemplateOptions.DEFAULT)

    def markers(self, accepted: bool) -> Any:
        """Returns a context manager. Unless markers are accepted, reading one from a container ends the plugin."""
        return self._common.JinjaCallContext(accept_lazy_markers=accepted) if self.tagged else contextlib.nullcontext()

    def environment(self, templar: Any) -> Any:
        return templar._engine.environment if self.tagged else templar.environment

    def undefined(self, hint: str, failed: bool = False) -> Any:
        """Returns the marker for an undefined value, or for one whose template failed."""
        if not self.tagged:
            return sys.modules["ansible.template"].AnsibleUndefined(hint=hint)
        with contextlib.nullcontext() if self.current_templar() else self.rendering(sys.modules["ansible.template"].Templar()):
            error = sys.modules["ansible.errors"].AnsibleError
            marker = self._common.CapturedExceptionMarker(error(hint)) if failed else self._common.UndefinedMarker(hint=hint)
        marker._undefined_hint = hint
        return marker

    def hint(self, marker: object) -> str:
        return str(getattr(marker, "_undefined_message", None) or getattr(marker, "_undefined_hint", "") or "")

    def unrendered(self, lazy: Any) -> Any:
        """Returns a plain copy of a lazy container, without rendering its items."""
        return lazy._non_lazy_copy()

    def host_of(self, host_vars: Any) -> tuple[str, Any]:
        """Returns the host and the source of a HostVarsVars."""
        return host_vars._host, host_vars._vars

    def give_hostvars(self, manager: Callable[[], Any]) -> None:
        """Gives hostvars the variable manager that manager returns, with its inventory and loader."""
        parts = {"_variable_manager": manager, "_inventory": lambda: manager()._inventory, "_loader": lambda: manager()._loader}
        for name, part in parts.items():
            setattr(self.HostVars, name, property(lambda hostvars, part=part: part(), lambda hostvars, v: None))  # type: ignore[misc]

    def hook_templating(
        self, resolvers: Mapping[type, Callable[[Any], Any]], layer: Callable[[Any], Any], compiled: Callable[[str, Any], Any]
    ) -> None:
        """Extends the engine.

        resolvers turn values of their type into ordinary ones. layer returns a mapping through which templates read
        the given variables, or None to leave them to the engine. compiled may wrap a compiled template.
        """
        from ansible._internal._templating import _jinja_bits, _transform

        flatten, compile_template = _jinja_bits._flatten_and_lazify_vars, self._engine.TemplateEngine._compile_template

        def layers(variables: object) -> Any:
            own = layer(variables)
            return flatten(variables) if own is None else iter([own])

        def compile_and_wrap(engine: object, template: str, *args: object, **kwargs: object) -> Any:
            return compiled(template, compile_template(engine, template, *args, **kwargs))

        _transform._type_transform_mapping.update(resolvers)
        _jinja_bits._flatten_and_lazify_vars, self._engine.TemplateEngine._compile_template = layers, compile_and_wrap


class Messages(Values):
    """Errors, warnings and deprecations."""

    def error_text(self, error: BaseException) -> tuple[str | None, str]:
        """Returns the message of an AnsibleError without its causes, and its help text."""
        return getattr(error, "_original_message", None), getattr(error, "_help_text", None) or ""

    def deprecator(self, deprecator: object, collection: str | None) -> tuple[str, str]:
        """Returns the name and the type of the plugin that deprecates something."""
        _skip_stackwalk = True  # ansible-core looks for this local variable in the stack
        if not self.tagged:
            return collection or "ansible.builtin", ""
        module = sys.modules["ansible.module_utils._internal._deprecator"]
        found = module.get_best_deprecator(deprecator=deprecator, collection_name=collection)
        return found.resolved_name or "", str(found.type or "")

    def colored(self, text: str, color: str) -> Any:
        return sys.modules["ansible.utils.color"].stringc(text, color)

    def warn_of_error(self, text: str, error: Exception) -> None:
        display = sys.modules["ansible.utils.display"].Display()
        if self.tagged:
            display.error_as_warning(text, exception=error)
        else:
            display.warning(f"{text}: {error}")

    def summary(self, kind: str, message: dict[str, Any]) -> Any:
        """Converts an error, warning or deprecation of the controller."""
        if not self.tagged and kind == "deprecation":
            collection = ".".join(message["by"].split(".")[:2])
            when = {key: message[key] or None for key in ("version", "date")}
            return {"msg": message["msg"], "collection_name": collection or None, **when}
        if not self.tagged:
            return message["msg"]
        from ansible.module_utils._internal import _messages

        def event(e: dict[str, Any]) -> Any:
            cause = e.get("cause")
            return _messages.Event(
                msg=e["msg"],
                formatted_source_context=e.get("context") or None,
                help_text=e.get("help") or None,
                chain=_messages.EventChain(msg_reason="<<< caused by >>>", traceback_reason="", event=event(cause)) if cause else None,
                events=tuple(event(p) for p in e["parts"]) if e.get("parts") else None,
            )

        if kind != "deprecation":
            return (_messages.ErrorSummary if kind == "error" else _messages.WarningSummary)(event=event(message))
        plugin_type = next((t for t in _messages.PluginType if t.value == message["type"]), None)
        by = _messages.PluginInfo(resolved_name=message["by"], type=plugin_type) if message["by"] else None
        return _messages.DeprecationSummary(
            event=event(message), deprecator=by, date=message["date"] or None, version=message["version"] or None
        )

    def plain_result(self, result: Mapping[str, Any], with_error: bool = True) -> dict[str, Any]:
        """Returns a result without summary objects. The error of a failed task becomes a mapping."""
        out = dict(result)
        if warnings := out.pop("warnings", None):
            out["warnings"] = [w if isinstance(w, (str, dict)) else w.event.msg for w in warnings]
        if deprecations := out.pop("deprecations", None):
            out["deprecations"] = [
                d if isinstance(d, (str, dict)) else {"msg": d.event.msg, "version": d.version, "date": d.date} for d in deprecations
            ]
        if "failed_modules" in out:  # of gather_facts
            out["failed_modules"] = {name: self.plain_result(r, with_error=False) for name, r in out["failed_modules"].items()}
        error = out.get("exception", "")
        if not isinstance(error, str):
            del out["exception"]
            chain = error and error.event.chain  # the first event only says that the task failed
            if chain and with_error and out.get("failed") and "failed_modules" not in out:
                out["exception"] = self._plain_event(chain.event)
        return out

    def summary_as_data(self, v: object) -> object:
        """Returns what templates see of an error, warning or deprecation in a module's result, or None for any other value."""
        if not self.tagged:
            return None
        from ansible._internal._templating._transform import _type_transform_mapping

        transform = _type_transform_mapping.get(type(v))
        return transform(v) if transform else None

    def _plain_event(self, event: Any) -> dict[str, Any]:
        """Returns an error and its causes in the form that modules use."""
        chain = event.chain and {"follow": event.chain.follow, "event": self._plain_event(event.chain.event)}
        return {"msg": event.msg, "help_text": event.help_text, "chain": chain}


class Inventories(Values):
    """Inventory and vars plugins."""

    def set_extra_vars(self, variables: dict[str, Any]) -> None:
        from ansible.plugins import inventory
        from ansible.utils.vars import load_extra_vars

        load_extra_vars.extra_vars = variables
        inventory.load_extra_vars = lambda loader: variables  # without any, the original parses the command line

    def inventory_for(self, plugin: object, data: object, description: str) -> Any:
        """Returns what an inventory plugin is given to fill data."""
        if not self.tagged:
            return data
        from ansible.inventory.manager import _InventoryDataWrapper

        return _InventoryDataWrapper(data, target_plugin=plugin, origin=self._tags.Origin(description=description))

    def entity_state(self, kind: str, name: str) -> dict[str, Any]:
        """Returns the attributes that a host or group needs before its variables and members are known."""
        if kind == "host":
            return {"name": name, "_uuid": name, "address": name, "implicit": False}
        return {"name": name, "_uuid": name, "_hosts": None, "_hosts_cache": None}

    def run_vars_plugins(self, loader: object, path: str, entities: list[Any], stage: str, skip: Callable[[Any], bool]) -> list[Any]:
        """Returns the variables of each vars plugin whose turn it is, in order; None for those to skip."""
        from ansible.vars import plugins

        results: list[Any] = []
        should_run = plugins._plugin_should_run
        get_vars = getattr(plugins, "get_plugin_vars", lambda loader, plugin, *args: plugin.get_vars(loader, *args))

        def run(plugin: object, stage: str) -> bool:
            if should_run(plugin, stage):
                results.append(None if skip(plugin) else get_vars(loader, plugin, path, entities))
            return False

        plugins._plugin_should_run = run
        try:
            plugins.get_vars_from_path(loader, path, entities, stage)
        finally:
            plugins._plugin_should_run = should_run
        return results


class InventoryChange:
    """Receives an action's calls of add_host and add_group, which the controller applies when the action ends."""

    def __init__(self) -> None:
        self.calls: list[dict[str, Any]] = []

    def add_host(self, host: Any) -> bool:
        groups, variables = list(host.parent_group_names or []), dict(host.host_vars or {})  # the action may reuse its own
        return self._note(add_host={"host_name": host.host_name, "groups": groups, "host_vars": variables})

    def add_group(self, host_name: str, group: Any) -> bool:
        return self._note(add_group=group.group_name, parent_groups=list(group.parent_group_names or ["all"]))

    def _note(self, **keys: object) -> bool:
        self.calls.append(keys)
        return True

    def complete(self, result: dict[str, Any], layers: Mapping[Any, Any]) -> dict[str, Any]:
        """Returns the result with the keys for the controller. This core lets a module, and so a host, return those keys."""
        out = {k: v for k, v in result.items() if k not in ("add_host", "add_group", "_ansible_more_inventory")}
        if self.calls:
            out.update(self.calls[0], _ansible_more_inventory=self.calls[1:])
        if "ansible_parsed" in out:  # core_behavior decides whether playbooks see it
            out["_ansible_parsed"] = out.pop("ansible_parsed")
        if layers:
            out["_ansible_host_variables"] = {layer.name: variables for layer, variables in layers.items()}
        return out


class Tasks(Messages):
    """Actions, connections, become plugins and the task executor."""

    @property
    def unified(self) -> Any:
        """The module of unified task results, or None if this core has none."""
        if not self.tagged:
            return None
        from ansible._internal import _task

        return _task if hasattr(_task, "UnifiedTaskResult") else None

    def options(self, plugin: object) -> dict[str, Any]:
        """Returns the options of a plugin that have been set."""
        return getattr(plugin, "_options", {})

    def fix_become_id(self, text: str) -> None:
        """Replaces the random part of the marker that become plugins print."""
        from ansible.plugins import become

        become._gen_id = lambda length=32: text

    replaced: Mapping[str, Any] = types.MappingProxyType({})  # the original methods, once they are overridden

    def override_actions(
        self, module: Callable[..., Any], command: Callable[..., Any], searching: Callable[..., None], diverted: Callable[[Any], bool]
    ) -> tuple[Any, Any]:
        """Replaces the methods by which actions run modules and commands, and returns the original ones.

        searching is told of each name that an action looks for. diverted reports whether the agent serves the connection of an
        action. With become, all its commands then run as the become user. The temporary directory is therefore that user's:
        in the login user's home, it would leave directories that the login user cannot write.
        """
        from ansible.plugins.action import ActionBase

        def expand_user(action: Any, path: str, sudoable: bool = True, pathsep: object = None) -> Any:
            temporary = sys._getframe(1).f_code.co_name == "_make_tmp_path"
            if temporary and action._connection.transport == "local" and not action._connection.become:
                return os.path.expanduser(path)  # as for modules: a job may have a HOME of its own, and no right to that of its user
            return self.replaced["_remote_expand_user"](action, path, sudoable or (temporary and diverted(action)))

        def fix_permissions(action: Any, remote_paths: Any, remote_user: object = None, execute: bool = True) -> Any:
            if not diverted(action):
                return self.replaced["_fixup_perms2"](action, remote_paths, remote_user, execute)
            if execute:
                action._remote_chmod(remote_paths, "u+x")
            return remote_paths

        def find(action: Any, dirname: str, needle: Any) -> Any:
            searching(action, needle)
            return self.replaced["_find_needle"](action, dirname, needle)

        self.replaced = self.replaced or {name: getattr(ActionBase, name) for name in OVERRIDDEN}
        ActionBase._execute_module, ActionBase._low_level_execute_command, ActionBase._find_needle = module, command, find
        ActionBase._fixup_perms2, ActionBase._remote_expand_user = fix_permissions, expand_user
        return self.replaced["_execute_module"], self.replaced["_low_level_execute_command"]

    @contextlib.contextmanager
    def original_actions(self) -> Iterator[None]:
        """Undoes override_actions for a while: the executor needs ansible-core's own become and file transfer."""
        from ansible.plugins.action import ActionBase

        ours = {name: getattr(ActionBase, name) for name in self.replaced}
        try:
            for name, method in self.replaced.items():
                setattr(ActionBase, name, method)
            yield
        finally:
            for name, method in ours.items():
                setattr(ActionBase, name, method)

    def check_mode_errors(self) -> Any:
        """Returns the exception by which an action says that it does not support check mode, or an empty tuple."""
        return getattr(sys.modules["ansible.errors"], "AnsibleActionNoCheckMode", ())

    def run_action(self, action: Any, variables: object, host: str) -> Any:
        """Runs an action plugin. The result includes the variables, hosts and groups that it added."""
        if not (api := self.unified):
            return action.run(task_vars=variables)
        changes, inventory = api.PendingChanges(), InventoryChange()
        with api.TaskContext(_task=action._task, _base_task_vars=variables, _active_task_vars=variables, _host_name=host) as context:
            context.pending_changes, context.inventory_rpc_client = changes, inventory
            result = action.run(task_vars=variables)
        return inventory.complete(result, changes.register_host_variables) if isinstance(result, dict) else result

    def execute(self, host: str, task: Any, variables: dict[str, Any], play_context: object, run: Any) -> dict[str, Any]:
        """Runs one item of a task in ansible-core's executor, and returns a result like that of run_action.

        run stands for the variable manager and the queue of results. The executor starts with run.connection, which
        may be None, and run.opened receives every connection that it makes.
        """
        from ansible.executor.task_executor import TaskExecutor
        from ansible.inventory.host import Host
        from ansible.plugins import loader

        given = {
            "host": Host(host), "task": task, "job_vars": variables, "play_context": play_context, "new_stdin": None,
            "loader": task._loader, "shared_loader_obj": loader, "final_q": run, "variable_manager": run,
        }  # fmt: skip
        executor = TaskExecutor(*(given[name] for name in inspect.signature(TaskExecutor).parameters))
        connect = executor._get_connection
        executor._connection, executor._get_connection = run.connection, lambda *args: run.opened(connect(*args))
        if api := self.unified:
            inventory = InventoryChange()
            with api.TaskContext.create(task=task, task_vars=variables, host_name=host) as context:
                context.inventory_rpc_client = inventory
                result = executor._execute()
                plain = self.plain_result(result.as_result_dict(for_round_trip=True))
            facts = api.VariableLayer.CACHEABLE_FACT  # the executor puts the result's own facts there
            layers = result.pending_changes.register_host_variables
            return inventory.complete(plain, {k: v for k, v in layers.items() if k is not facts or v is not result.ansible_facts})
        arguments = (executor._task_templar, variables) if self.tagged else (variables,)
        return self.plain_result(executor._execute(*arguments))

    def run_module(self, action: Any, name: str, args: object, variables: object, background: bool = False) -> dict[str, Any]:
        """Runs a module through the connection of an action, and returns a result like that of execute."""
        result = action._execute_module(module_name=name, module_args=args, task_vars=variables, wrap_async=background)
        return self.module_result(result)

    def module_result(self, result: Mapping[str, Any]) -> dict[str, Any]:
        """Is plain_result for a module's result, whose error is marked as the module's."""
        out = self.plain_result(result, with_error=False)
        if event := getattr(result.get("exception"), "event", None):
            out["exception"] = {"msg": "Module failed.", "chain": {"event": self._plain_event(event)}}
        return out

    def run_command(self, action: Any, command: str, **options: object) -> dict[str, Any]:
        """Runs a command line through the connection of an action."""
        return dict(action._low_level_execute_command(command, **options))

    def callback_result(self, result: Any) -> dict[str, Any]:
        """Returns a result that the executor passes to a callback, like that of execute."""
        if self.unified:
            return self.plain_result(result.as_result_dict(for_round_trip=True))
        return self.plain_result(dict(result._return_data if self.tagged else result._result))

    def runs_locally(self, connection: object) -> bool:
        """Reports whether a connection plugin runs modules on the controller."""
        kinds = {kind.__module__ for kind in type(connection).__mro__}
        return "ansible.plugins.connection.local" in kinds or bool(getattr(connection, "_remote_is_local", False))

    def socket_path(self, connection: object) -> str | None:
        """Returns the socket of a persistent connection."""
        return getattr(connection, "_socket_path", None)


def lazy_attribute(name: str, fill: Callable[[Any], object]) -> property:
    """Returns an attribute that fill sets when it is first read."""
    key = " " + name

    def read(self: object) -> Any:
        if key not in self.__dict__:
            fill(self)
        return self.__dict__.get(key)

    def write(self: object, v: object) -> None:
        self.__dict__[key] = v

    def forget(self: object) -> None:
        self.__dict__.pop(key, None)

    return property(read, write, forget)


class Callbacks(Tasks):
    """The objects that callback plugins are given, and their dispatch."""

    def playbook_classes(self) -> Any:
        from ansible.executor.stats import AggregateStats
        from ansible.playbook import Playbook
        from ansible.playbook.block import Block
        from ansible.playbook.handler import Handler
        from ansible.playbook.handler_task_include import HandlerTaskInclude
        from ansible.playbook.loop_control import LoopControl
        from ansible.playbook.play import Play
        from ansible.playbook.play_context import PlayContext
        from ansible.playbook.role_include import IncludeRole
        from ansible.playbook.task import Task
        from ansible.playbook.task_include import TaskInclude
        from ansible.vars.manager import VariableManager

        kinds = AggregateStats, Playbook, Block, Handler, HandlerTaskInclude, LoopControl, Play, PlayContext, IncludeRole, Task, TaskInclude
        return types.SimpleNamespace(VariableManager=VariableManager, **{kind.__name__: kind for kind in kinds})

    def lazy_inventory(self, loader: object, sources: list[str], data: Callable[[], object], **more: object) -> Any:
        """Returns an inventory manager that calls data for its hosts and groups. more are attributes of its class."""
        from ansible.inventory.manager import InventoryManager

        more["_inventory"] = property(lambda manager: data(), lambda manager, v: None)
        kind = type("InventoryManager", (InventoryManager,), more)
        return kind(loader, sources=sources, parse=False)

    def lazy_playbook(self, loader: object, path: str, load: Callable[[], Any]) -> Any:
        """Returns a playbook that takes its plays from the one that load returns, when they are read."""
        from ansible.playbook import Playbook

        entries = lazy_attribute("_entries", lambda book: setattr(book, "_entries", load()._entries))
        book = type("Playbook", (Playbook,), {"_entries": entries})(loader)
        del book._entries
        book._file_name, book._basedir = path, os.path.dirname(os.path.abspath(path))
        return book

    @property
    def _resolved(self) -> str:
        """The attribute of a task that has the full name of its action."""
        return "_resolved_action" if self.tagged else "resolved_action"

    def resolve(self, task: Any, action: str | None) -> None:
        """Sets the full name of a task's action."""
        setattr(task, self._resolved, action)

    def resolve_late(self, task: Any) -> None:
        """Sets the full name of an action that is known only when its task runs. Task itself ignores the keyword collections."""
        from ansible.plugins import loader

        for plugins in () if getattr(task, self._resolved) else (loader.action_loader, loader.module_loader):
            with contextlib.suppress(sys.modules["ansible.errors"].AnsibleError):  # the task has reported it
                found = plugins.find_plugin_with_context(task.action, collection_list=task.collections, ignore_deprecated=True)
                if found.resolved:
                    setattr(task, self._resolved, found.resolved_fqcn)
                    return

    def finalize(self, thing: Any) -> None:
        thing._finalized = True

    def register_keyword(self, written: object) -> Any:
        """Returns the value of Task.register for the keyword as it was written."""
        api = self.unified
        return {written: api.POLYMORPHIC_RESULT_EXPRESSION} if api and isinstance(written, str) else written

    def facts_action(self, action: str) -> bool:
        """Reports whether the action is set_fact."""
        return action in sys.modules["ansible.constants"]._ACTION_SET_FACT

    def load_callbacks(self, loader: object, variables: object, stdout: str, others: bool, tree: bool) -> tuple[list[Any], Any]:
        """Returns the list of callback plugins, the one for standard output first, and the function that calls those in it."""
        from ansible.executor.task_queue_manager import TaskQueueManager

        manager = TaskQueueManager.__new__(TaskQueueManager)  # its constructor starts what runs tasks
        manager._loader, manager._variable_manager = loader, variables
        manager._callback_plugins, manager._callback_lock = [], threading.Lock()
        manager._stdout_callback_name, manager._run_additional_callbacks, manager._run_tree = stdout, others, tree
        manager._stdout_callback, manager._callbacks_loaded = stdout, False
        manager.load_callbacks()
        if not self.tagged:  # it keeps the one for standard output apart, and skips one that is disabled
            manager._callback_plugins.insert(0, manager._stdout_callback)
            manager._stdout_callback = types.SimpleNamespace(disabled=True)
        return manager._callback_plugins, manager.send_callback

    def callback_methods(self, plugin: Any) -> set[str]:
        """Returns the names of the methods that a callback implements, also by their old names without v2_."""
        if self.tagged:
            return set(plugin._implemented_callback_methods)
        base = sys.modules["ansible.plugins.callback"].CallbackBase

        def overrides(name: str) -> bool:
            method = getattr(plugin, name, None)
            return getattr(method, "__func__", method) is not getattr(base, name, None)

        names = {name for name in dir(plugin) if name.startswith("v2_")}
        return {name for name in names if overrides(name) or overrides(name.removeprefix("v2_"))}

    def task_result(self, host: object, task: Any, result: dict[str, Any], fields: Mapping[str, Any]) -> Any:
        """Returns what the function of load_callbacks takes for a result."""
        if api := self.unified:
            return api.HostTaskResult(host=host, task=task, utr=self._unify(api, result, bool(task.loop or task.loop_with)))
        results = sys.modules["ansible.executor.task_result"]
        return (results._RawTaskResult if self.tagged else results.TaskResult)(host, task, result, fields)

    def _unify(self, api: Any, result: dict[str, Any], loop: bool) -> Any:
        # Not from_action_result_dict: it validates the result again, and adds warnings and errors of its own.
        data, unified = copy.copy(result), api.UnifiedTaskResult(is_module=False)
        items = data.get("results")
        if loop and isinstance(items, list) and all(isinstance(item, dict) and "ansible_loop_var" in item for item in items):
            unified.loop_results = [self._unify(api, item, False) for item in data.pop("results")]
        for name in "changed", "failed", "skipped", "unreachable":
            setattr(unified, name, bool(data.pop(name, False)))
        unified.no_log = data.pop("_ansible_no_log", None) or None  # this core leaves out False
        for key, name in ("exception", "exception"), ("warnings", "_warnings"), ("deprecations", "_deprecations"):
            summaries = data.get(key)
            if hasattr(summaries[0] if isinstance(summaries, list) and summaries else summaries, "event"):
                setattr(unified, name, data.pop(key))
        public = "_ansible_verbose_always", "_ansible_verbose_override", "_ansible_item_label", "_ansible_delegated_vars"
        unified.result_data = {k: v for k, v in data.items() if k in public or not str(k).startswith("_ansible_")}
        return unified


class Secrets:
    """The secrets of ansible.module_utils.secrets, which are kept equal to the controller's. Any frame may carry new ones."""

    _received: tuple[str, ...] = ()  # not registered yet
    _tracker: Any = None
    _diverted = False

    def divert_module_secrets(self, ask: Callable[..., Any]) -> None:
        """Sends the secrets in the results of modules to the controller, which limits them as a host's and returns them."""
        if self._diverted or self._masker() is None:
            return
        from ansible._internal._task import UnifiedTaskResult

        self._diverted, convert = True, UnifiedTaskResult.from_module_result_dict

        def limited(result: Any) -> Any:
            if isinstance(result, dict) and (listed := result.pop("_ansible_new_secrets", None)):
                texts = [str(text) for text in listed]
                fits = sum(len(text) + 1 for text in texts) <= 4 << 20  # in a frame; a host may register less
                ask("secrets", texts=texts if fits else None)
            return convert(result)

        UnifiedTaskResult.from_module_result_dict = staticmethod(limited)

    def _masker(self) -> Any:
        """Returns None before ansible-core is loaded, and for versions without masking."""
        masker = getattr(sys.modules.get("ansible.module_utils.secrets"), "_secret_masker", None)
        if masker is not None and self._tracker is None:
            self._tracker = masker.track_new_secrets()
        return masker

    def take_secrets(self, frame: dict[str, Any]) -> dict[str, Any]:
        """Registers and removes the secrets that a frame from the controller carries."""
        self._received += tuple(frame.pop("~secrets", ()))
        if (masker := self._masker()) is not None and self._received:
            received, self._received = self._received, ()
            own = self._tracker.flush()
            masker.register_secret_texts(received)
            # The controller must not get them back: it would trust those of managed hosts.
            self._tracker._new_secrets = set(own | self._tracker.flush().difference(received))
        return frame

    def give_secrets(self, frame: dict[str, Any]) -> dict[str, Any]:
        """Returns a frame for the controller with the secrets that plugins registered."""
        if self._masker() is not None and (new := self._tracker.flush()):
            return {**frame, "~secrets": sorted(new)}
        return frame

    def confidential(self, error: BaseException | None) -> bool:
        """Reports whether an error, or one that was being handled, hides the source lines of all errors around it."""
        for _ in range(10):
            if error is None or self._masker() is None:
                break
            if getattr(error, "_show_content", True) is False:
                return True
            error = None if error.__suppress_context__ else error.__context__
        return False


class Core(Templating, Inventories, Callbacks, Secrets):
    """The installed ansible-core."""

    def import_with(self, cache: Any) -> None:
        """Imports the configuration. From then on, its definitions and the metadata and code of collections come through a DiskCache."""
        import jinja2
        import yaml
        from ansible.config import manager
        from ansible.release import __version__

        versions = __version__, yaml.__version__, yaml.__with_libyaml__, jinja2.__version__
        parse, environment = manager.yaml_load, manager.NativeEnvironment

        def definitions(file: Any) -> Any:
            data = file.read()
            return cache.get(("definitions", versions, data), lambda: parse(data))

        def compile_default(env: Any, source: str) -> Any:
            return cache.get(("default", versions, source), lambda: environment.compile(env, source))

        manager.yaml_load, manager.NativeEnvironment = definitions, type("NativeEnvironment", (environment,), {"compile": compile_default})
        try:
            __import__("ansible.constants")
        finally:
            manager.yaml_load, manager.NativeEnvironment = parse, environment
        from ansible.utils.collection_loader import _collection_finder as finder

        metadata = finder._meta_yml_to_dict
        finder._meta_yml_to_dict = lambda data, name: cache.get(("metadata", versions, data), lambda: metadata(data, name))
        finder.compile = cache.compile

    def load(self) -> None:
        """Imports what every process needs. It must be called before any other method but import_with and those for commands."""
        self.load_values()
        self.load_templating()
        self.take_secrets({})


core = Core()
