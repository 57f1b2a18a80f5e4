# The builder of the objects that ansible-core gives to plugins of every kind: the loader, the
# options of the command line, the inventory, plays, roles, blocks, tasks, play contexts and
# connections. All are instances of ansible-core's classes. Each gets its values from the controller
# (objects.go) when a plugin first uses it, because most plugins read little, and each action starts
# in a new process.
# Like adapter.py, this file uses the private API of ansible-core.
import base64
import contextlib
import copy
import functools
import importlib
import locale
import os
import sys
import threading
import types
from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:  # process.go joins the files
    from controller.project.plugins.adapter import core, lazy_attribute

Ask = Callable[..., Any]  # Channel.ask

# The modules of the classes that the controller names.
CLASS_MODULES = {
    "Play": "play", "Role": "role", "Block": "block", "Task": "task", "Handler": "handler", "TaskInclude": "task_include",
    "HandlerTaskInclude": "handler_task_include", "IncludeRole": "role_include", "LoopControl": "loop_control",
    "PlayContext": "play_context", "RoleMetadata": "role.metadata",
}  # fmt: skip
COMMAND_CLASSES = {
    "ansible": ("adhoc", "AdHocCLI"), "ansible-playbook": ("playbook", "PlaybookCLI"), "ansible-inventory": ("inventory", "InventoryCLI"),
}  # fmt: skip


@functools.cache
def playbook_class(name: str) -> Any:
    return getattr(importlib.import_module("ansible.playbook." + CLASS_MODULES[name]), name)


FILLING: dict[int, Any] = {}  # the locks of the deferred objects that are being filled, by id


@functools.cache
def deferred_class(kind: Any) -> Any:
    """Returns the class that an object of deferred has until it is filled."""

    def complete(self: Any) -> None:
        state = object.__getattribute__(self, "__dict__")
        with FILLING.setdefault(id(self), threading.RLock()):  # another thread must not find half an object
            if type(self) is kind or "fill" not in state:  # it is filled, or this thread is filling it
                return
            before = dict(state)
            state.clear()
            try:
                before["fill"](self)
            except BaseException:  # the next use must fail too
                state.clear()
                state.update(before)
                raise
            for name, v in before["known"].items():
                setattr(self, name, v)
            object.__setattr__(self, "__class__", kind)
            del FILLING[id(self)]

    def read(self: Any, name: str) -> Any:
        known = object.__getattribute__(self, "__dict__").get("known", ())
        if name in known:
            return known[name]
        if name == "__class__":  # isinstance reads it, also for state.py
            return kind
        complete(self)
        return kind.__getattribute__(self, name)

    def write(self: Any, name: str, v: object) -> None:
        known = object.__getattribute__(self, "__dict__").get("known", ())
        if name in known:
            known[name] = v
            return
        complete(self)
        kind.__setattr__(self, name, v)

    return type(kind)(kind.__name__, (kind,), {"__module__": kind.__module__, "__getattribute__": read, "__setattr__": write})


def deferred(kind: Any, fill: Callable[[Any], None], /, **known: object) -> Any:
    """Returns an object of a class. fill initializes it when any attribute but the known ones is first used."""
    thing = object.__new__(deferred_class(kind))
    object.__getattribute__(thing, "__dict__").update(fill=fill, known=known)
    return thing


def is_filled(thing: object) -> bool:
    """Reports whether anything but the known attributes of a deferred object has been used."""
    return type(thing) is thing.__class__


@functools.cache
def vault_classes() -> tuple[Any, Any]:
    """Returns ansible-core's classes VaultLib and VaultSecret, changed to ask the controller."""
    from ansible.parsing import vault

    class VaultSecret(vault.VaultSecret):  # type: ignore[misc]
        """The password leaves the controller only if a plugin reads it."""

        def __init__(self, ask: Ask, number: int) -> None:
            self.ask, self.number = ask, number

        @functools.cached_property
        def _bytes(self) -> Any:
            return self.ask("vault_password", number=self.number)

        def __reduce__(self) -> Any:  # the process that unpickles it may have no controller
            return vault.VaultSecret, (self.bytes,)

    class VaultLib(vault.VaultLib):  # type: ignore[misc]
        """The controller decrypts, so that it knows what to mask."""

        def __init__(self, ask: Ask) -> None:
            super().__init__()
            del self.secrets
            self.ask = ask

        @functools.cached_property
        def secrets(self) -> list[tuple[str, Any]]:
            return [(name, VaultSecret(self.ask, n)) for n, name in enumerate(self.ask("vault_ids"))]

        def decrypt(self, vaulttext: str | bytes, *args: object, **kwargs: object) -> Any:
            data = vaulttext.encode() if isinstance(vaulttext, str) else vaulttext
            return self.ask("decrypt", data=base64.b64encode(data).decode("ascii"))

        def __reduce__(self) -> Any:  # as for a secret
            return vault.VaultLib, (self.secrets,)

        def __deepcopy__(self, memo: object) -> Any:  # the controller still decrypts for a copy
            return VaultLib(self.ask)

    return VaultLib, VaultSecret


def new_loader(ask: Ask, basedir: str | None = None) -> Any:
    """Returns a DataLoader with the vault secrets of the run."""
    from ansible.parsing.dataloader import DataLoader

    loader = DataLoader()
    loader._vault = vault_classes()[0](ask)
    if basedir is not None:
        loader.set_basedir(basedir)
    return loader


@contextlib.contextmanager
def replaced(owner: object, name: str, v: object) -> Iterator[None]:
    before = getattr(owner, name)
    setattr(owner, name, v)
    try:
        yield
    finally:
        setattr(owner, name, before)


def use_locale() -> None:
    """Applies the locale of the environment as ansible-core's commands do, or plugins would sort and format as in C."""
    with contextlib.suppress(locale.Error):  # Volant also runs with a locale that is not installed
        locale.setlocale(locale.LC_ALL, "")


def command_class(name: str) -> Any:
    """Imports the class of one of ansible-core's commands."""
    agent: Any = types.ModuleType("ansible._internal._ssh._agent_launch")  # slow to import, and never used here
    agent.launch_ssh_agent = lambda: None
    sys.modules.setdefault(agent.__name__, agent)
    module, kind = COMMAND_CLASSES[name]
    # The import ends the process under LC_ALL=C or with a nonblocking terminal, which Volant
    # accepts.
    with replaced(os, "get_blocking", lambda fd: True), replaced(locale, "getlocale", lambda: (None, "UTF-8")):
        with replaced(locale, "setlocale", lambda *args: None), replaced(sys, "getfilesystemencoding", lambda: "utf-8"):
            return getattr(importlib.import_module("ansible.cli." + module), kind)


def parse_command_line(args: list[str]) -> Any:
    """Sets context.CLIARGS from the command line of one of ansible-core's commands, and returns ansible_version."""
    cli = command_class(args[0])(args)
    cli.parse()
    return cli.version_info(gitinfo=False)


def defer_command_line(ask: Ask, parsing: Callable[[], Any]) -> None:
    """Has the first use of context.CLIARGS parse the command line of the run, within the context manager parsing."""
    from ansible import context
    from ansible.utils.context_objects import CLIArgs

    def fill(options: Any) -> None:
        CLIArgs.__init__(options, {})  # the parser may read it
        with parsing():
            parse_command_line([str(word) for word in ask("command_line")])
        CLIArgs.__init__(options, context.CLIARGS)
        context.CLIARGS = options  # plugins may have imported it by name

    context.CLIARGS = deferred(CLIArgs, fill)


def command_options() -> Any:
    """Returns context.CLIARGS, parsed."""
    options = sys.modules["ansible.context"].CLIARGS
    len(options)
    return options


def override_command_options(changes: Mapping[str, object]) -> None:
    options = command_options()
    type(options).__init__(options, {**options, **changes})


def set_keyword(thing: Any, name: str, v: Any) -> None:
    """Sets a keyword in the form in which ansible-core keeps it."""
    attribute = thing.fattributes.get(name)
    if attribute is None or name == "vars":
        return
    if name == "loop_control":
        v = playbook_class("LoopControl").load(v) if isinstance(v, dict) else playbook_class("LoopControl")()
    elif name == "register":
        v = core.register_keyword(v)
    elif name == "tags" and isinstance(v, str):
        v = [t.strip() for t in v.split(",")]
    elif name in ("when", "changed_when", "failed_when", "listen", "module_defaults") and not isinstance(v, list):
        v = [v]
    setattr(thing, attribute.name, v)


def finalize(task: Any) -> None:
    """Marks a task whose keywords include the inherited ones, and gives them the form that they have when it runs."""
    task._squashed = task._finalized = True
    for name, attribute in task.fattributes.items():
        v = vars(task).get("_" + name)
        if attribute.isa == "list" and isinstance(v, str | int | dict) and name != "register":
            setattr(task, name, [v])


class Hosts:
    """The hosts and groups of a run. The controller sends them when more than a host's name is read."""

    def __init__(self, ask: Ask) -> None:
        from ansible.inventory.host import Host

        def reduce(host: Any, protocol: int) -> Any:
            plain = Host(host.name)
            plain.vars, plain.groups, plain._uuid = host.vars, host.groups, host._uuid
            return Host, (host.name,), plain.__reduce_ex__(protocol)[2]

        lazy = {name: lazy_attribute(name, lambda host: self.inventory_data()) for name in ("vars", "groups")}
        self.ask, self.host_class = ask, type("Host", (Host,), {**lazy, "__reduce_ex__": reduce})
        self.hosts: dict[str, Any] = {}
        self.data: Any = None
        self.filling = threading.RLock()

    def host(self, name: str) -> Any:
        if name not in self.hosts:
            host = self.host_class(name)
            del host.vars, host.groups
            self.hosts.setdefault(name, host)
        return self.hosts[name]

    def inventory_data(self) -> Any:
        from ansible.inventory.data import InventoryData

        with self.filling:
            if self.data is None:
                self.fill(InventoryData(), self.ask("inventory"))
            return self.data

    def fill(self, data: Any, have: Mapping[str, Any]) -> None:
        for host in list(self.hosts.values()):
            host.vars, host.groups = {}, []
        for name, variables in have["hosts"]:
            host = data.hosts[name] = Hosts.host(self, name)
            host.vars, host.groups = variables, []
            if data.localhost is None and name in sys.modules["ansible.constants"].LOCALHOST:
                data.localhost = host
        for g in have["groups"]:
            data.add_group(g["name"])
        for g in have["groups"]:
            group = data.groups[g["name"]]
            group.vars, group.priority = g["vars"], g["priority"]
            for member in g["children"] + g["hosts"]:
                data.add_child(group.name, member)
        self.data = data


def task_manager(ask: Ask, loader: Any, variables: Callable[..., Any], current: Callable[[], Any]) -> Any:
    """Returns the variable manager of a running task, with its inventory.

    The controller does the work of get_vars: variables(of, hostvars) returns the result for the
    arguments that of describes. current returns the manager in the process that unpickles one.
    """
    from ansible.vars import manager

    hosts = Hosts(ask)
    changed: dict[str, dict[str, Any]] = {}  # by host; as in ansible-core, only this task sees them

    def get_host(inventory: Any, hostname: str) -> Any:
        if hosts.data is not None or hostname in sys.modules["ansible.constants"].LOCALHOST:
            return hosts.inventory_data().get_host(hostname)
        known = isinstance(hostname, str) and (hostname in hosts.hosts or ask("known", name=str.__str__(hostname)))
        return hosts.host(hostname) if known else None

    def restrict(inventory: Any) -> None:
        batch = variables({"play": True}, False).get("ansible_play_batch")
        inventory.restrict_to_hosts(batch and [hosts.host(name) for name in batch])

    @functools.cache
    def inventory() -> Any:
        made = core.lazy_inventory(
            loader, ask("sources"), hosts.inventory_data, get_host=get_host, __reduce__=lambda self: (getattr, (current(), "_inventory")),
            _subset=lazy_attribute("_subset", lambda self: self.subset(command_options().get("subset"))),
            _restriction=lazy_attribute("_restriction", restrict),
        )  # fmt: skip
        del made._subset, made._restriction
        return made

    class VariableManager(manager.VariableManager):  # type: ignore[misc]
        _loader = loader
        _inventory = property(lambda self: inventory())
        _hostvars = core.HostVars.__new__(core.HostVars)
        _extra_vars = property(lambda self: command_options() and manager.load_extra_vars(loader))
        _options_vars = property(lambda self: command_options() and manager.load_options_vars(None))

        def get_vars(self, play: Any = None, host: Any = None, task: Any = None, include_hostvars: bool = True, *_: Any, **__: Any) -> Any:
            of = {"play": play is not None, "host": str(host.name) if host else "", "task": task._uuid if task else ""}
            found = variables(of, include_hostvars)
            found.update(changed.get(host.name, {}) if host else {})
            return found

        def set_host_variable(self, host: str, varname: str, value: object) -> None:
            self.set_host_facts(host, {varname: value})

        def set_host_facts(self, host: str, facts: Mapping[str, Any]) -> None:
            changed.setdefault(str(host), {}).update(facts)

        set_nonpersistent_facts = set_host_facts

        def __reduce__(self) -> Any:
            return current, ()

    return VariableManager.__new__(VariableManager)


class Objects:
    """The plays, roles, blocks and tasks of a run. The controller refers to each as [class, number, known attributes]."""

    def __init__(self, ask: Ask, loader: Any, variable_manager: Callable[[], Any]) -> None:
        self.ask, self.loader, self.variable_manager = ask, loader, variable_manager
        self.things: dict[int, Any] = {}
        self.descriptions: dict[int, Callable[[], Any]] = {}  # those that the controller has sent unasked

    def get(self, reference: Any, /, **known: object) -> Any:
        """Returns the object of a reference, which may be None. Equal references give the same object."""
        if reference is None:
            return None
        name, number, attributes = reference
        if number not in self.things:
            self.things[number] = deferred(playbook_class(name), lambda thing: self.fill(thing, number), **attributes, **known)
        return self.things[number]

    def all(self, references: list[Any]) -> list[Any]:
        return [self.get(reference) for reference in references]

    def fill(self, thing: Any, number: int) -> None:
        said = self.descriptions.pop(number)() if number in self.descriptions else self.ask("describe", number=number)
        getattr(self, "fill_" + said["kind"])(thing, said)
        thing._loader, thing._variable_manager, thing._uuid = self.loader, self.variable_manager(), said["uuid"]
        self.place(thing, dict(said.get("source") or said["keywords"]), *said["position"])
        for name, v in said["keywords"].items():
            set_keyword(thing, name, v)
        thing.vars, thing._validated = said["vars"] or {}, True
        for name, references in said.get("parts", {}).items():
            setattr(thing, name, self.all(references))
        if "resolved" in said:  # its keywords include the inherited ones
            for name, v in said["resolved"].items():
                set_keyword(thing, name, v)
            finalize(thing)

    @staticmethod
    def place(thing: Any, source: dict[str, Any], file: str, line: int, column: int) -> None:
        """Tells an object how and where it was written."""
        thing._ds = source
        if file and not core.tagged:
            thing._ds = sys.modules["ansible.parsing.yaml.objects"].AnsibleMapping(source)
            thing._ds.ansible_pos = str(file), line, column
        elif file:
            thing._ds = core.with_origin(source, file, line, column)
            thing._origin = core.origin(thing._ds)

    def fill_play(self, play: Any, said: dict[str, Any]) -> None:
        play.__init__()
        play._included_path = said["included_path"] or None
        play._action_groups = said["action_groups"]
        for action, groups in said["action_groups"].items():
            for group in groups:
                play._group_actions.setdefault(group, []).append(action)
        for role in self.all(said["parts"]["roles"]):
            play.role_cache.setdefault(role._role_path if core.tagged else role._role_name, []).append(role)

    def fill_role(self, role: Any, said: dict[str, Any]) -> None:
        role.__init__(play=self.get(said["play"]), from_files=said["from_files"], from_include=said["from_include"])
        role.public, role.static = said["public"], said["static"]
        role._default_vars, role._role_vars, role._role_params = said["defaults"] or {}, said["role_vars"] or {}, said["params"] or {}
        role.collections = said["collections"]
        role._metadata = playbook_class("RoleMetadata")(owner=role)
        role._metadata.allow_duplicates = bool(said["allow_duplicates"])

    def fill_block(self, block: Any, said: dict[str, Any]) -> None:
        block.__init__(play=self.get(said["play"]), role=self.get(said["role"]), implicit=said["implicit"])
        block._parent = self.get(said["parent"])
        block._dep_chain = None if said["dep_chain"] is None else self.all(said["dep_chain"])

    def fill_task(self, task: Any, said: dict[str, Any]) -> None:
        task.__init__(block=self.get(said["parent"]), role=self.get(said["role"]))
        task.action, task.args, task.implicit = said["action"], said["args"] or {}, said["implicit"]
        core.resolve(task, said["resolved_action"] or None)
        if isinstance(task, playbook_class("TaskInclude")):
            task.statically_loaded = said["static"]
        if "role_name" in said:
            task._role_name, task._role_path = said["role_name"], said["role_path"] or None

    def running_task(self, said: Mapping[str, Any], args: dict[str, Any]) -> Any:
        """Returns the task that an action runs, with its keywords as they are for this host and item."""
        return self.get(
            said["reference"], action=said["action"], args=args, async_val=said["async"], poll=said["poll"],
            check_mode=said["check"], diff=said["diff"], delegate_to=said["delegate_to"] or None,
            get_search_path=functools.partial(list, said["search_path"]),  # or a search would fill the task and its blocks
        )  # fmt: skip

    def executor_task(self, said: Mapping[str, Any], args: dict[str, Any]) -> Any:
        """Is running_task for ansible-core's executor, which must not repeat what the controller does."""
        task = self.running_task(said, args)
        for name in "when", "changed_when", "failed_when", "until", "module_defaults":
            setattr(task, name, [])
        task.loop = task.loop_with = task.register = task.notify = task.retries = None
        task.loop_control, task.timeout = playbook_class("LoopControl")(), 0
        if task._parent is not None:
            task._parent.post_validate = lambda templar: None  # or the lookups of an include would run again
        return task


def finalized(task: Any) -> Any:
    """Returns a copy of a task that has the keywords of its parents, as it has when it runs."""
    done = copy.copy(task)
    for name in task.fattributes:
        setattr(done, name, getattr(task, name))
    finalize(done)
    if isinstance(done.delay, int) and task.fattributes["delay"].isa == "float":
        done.delay = float(done.delay)
    if core.unified:
        done.ignore_errors, done.ignore_unreachable = done.ignore_errors or False, done.ignore_unreachable or False
    return done


def directory_of(play: Any, book: Any) -> Any:
    """Returns the directory of the playbook that a play is written in, which book may have imported."""
    return play._included_path or book._basedir


def included_file(path: str, variables: object, task: Any, hosts: list[Any]) -> Any:
    from ansible.playbook.included_file import IncludedFile

    is_role = isinstance(task, playbook_class("IncludeRole"))
    args = {k: v for k, v in task.args.items() if k not in ("name", "role", "file", "_raw_params")}
    if is_role:  # ansible-core validates a copy of such a statement
        task = finalized(task)
        task._squashed = False
    included = IncludedFile(path, args, variables, task, is_role=is_role)
    included._hosts = hosts
    return included


def load_before_listing(loader: Any, load: Callable[[], object]) -> None:
    """Has a loader call load before it lists the files that it has read. ARA lists them to store those of a playbook."""

    def loading(method: Callable[[Any], object]) -> Callable[[Any], object]:
        def listing(cache: object) -> object:
            load()
            return method(cache)

        return listing

    methods = {name: loading(getattr(dict, name)) for name in ("__iter__", "keys", "values", "items")}
    loader._FILE_CACHE = type("dict", (dict,), methods)()


def play_context(keywords: Mapping[str, Any], verbosity: int) -> Any:
    """Returns the PlayContext that a task starts with. keywords are those of reach.Host.PluginKeywords."""
    # A key that the run holds in memory has a file that the command line does not name.
    override_command_options({name: keywords[name] for name in ("private_key_file", "ssh_common_args", "ssh_extra_args") if keywords[name]})
    if socket := keywords.get("auth_sock"):
        os.environ["SSH_AUTH_SOCK"] = socket
        # Runs with other keys must not share the connections that this key opens.
        os.environ["ANSIBLE_SSH_CONTROL_PATH_DIR"] = os.path.dirname(socket)
    context = playbook_class("PlayContext")(passwords={"conn_pass": keywords["password"], "become_pass": keywords["become_pass"]})
    context.timeout = keywords["timeout"] or context.timeout
    if not core.tagged:
        vars(context)["verbosity"] = verbosity  # not through the deprecated property
    return context


@functools.cache
def plugin_class(kind: str, name: str) -> Any:
    """Returns the class of a connection, shell or become plugin.

    Volant has some that ansible-core lacks, such as volant.command, or docker without its collection.
    Their classes have only the options that every plugin of the kind has in the play context.
    """
    from ansible.plugins import loader

    with contextlib.suppress(sys.modules["ansible.errors"].AnsiblePluginRemovedError):  # such as paramiko
        if (found := getattr(loader, kind + "_loader").get(name, class_only=True)) is not None:
            return found
    if kind == "shell":  # the agent runs commands with sh
        return plugin_class(kind, "sh")
    options = {
        "connection": ("remote_addr", "remote_user", "port"), "become": ("become_user", "become_pass", "become_exe", "become_flags"),
    }  # fmt: skip

    def get_option(self: Any, option: str, hostvars: object = None) -> Any:
        return self._options[option]

    def set_options(self: Any, task_keys: Any = None, var_options: Any = None, direct: object = None) -> None:
        self._options = {option: getattr(self._play_context, option) for option in options[kind]}

    base = getattr(importlib.import_module("ansible.plugins." + kind), kind.title() + "Base")
    names = {"transport": name, "name": name, "_load_name": name, "get_option": get_option, "set_options": set_options, "absent": True}
    return type(base)(kind.title(), (base,), {**dict.fromkeys(base.__abstractmethods__), **names})


@functools.cache
def option_variables(kind: str, name: str) -> frozenset[str]:
    """Returns the names of the variables that set the options of a plugin."""
    return frozenset(sys.modules["ansible.constants"].config.get_plugin_vars(kind, plugin_class(kind, name)._load_name))


@functools.cache
def context_variables() -> frozenset[str]:
    """Returns the names of the variables that a play context reads."""
    return frozenset(name for names in sys.modules["ansible.constants"].MAGIC_VARIABLE_MAPPING.values() for name in names)


class Login:
    """The play context and the connection of an action, with its shell and become plugins."""

    def __init__(self, ask: Ask, task: Any, said: Mapping[str, Any], diverted: Mapping[str, object]) -> None:
        """diverted are attributes that replace those by which the connection reaches the host."""
        self.ask, self.task, self.said = ask, task, said
        self.kinds = {kind: plugin_class(kind, said[kind]) for kind in ("connection", "shell", "become") if said[kind]}
        kind = self.kinds["connection"]
        self.play_context = deferred(playbook_class("PlayContext"), self.fill_context, check_mode=said["check"], diff=said["diff"])
        self.shell = deferred(self.kinds["shell"], self.fill_shell, tmpdir=None)
        known = {"_shell": self.shell, "transport": kind.transport, "_load_name": kind._load_name, "_socket_path": None}
        self.connection = deferred(kind, self.fill_connection, **known, **diverted)

    @functools.cached_property
    def given(self) -> Any:
        """The keywords of the login, and the variables of the task's host, or delegate, that the plugins read."""
        names = {name for kind in self.kinds for name in option_variables(kind, self.said[kind])}
        return self.ask("login", names=sorted(names.union(context_variables(), ["inventory_hostname"])))

    @functools.cached_property
    def task_keys(self) -> Any:
        keys = self.task.dump_attrs()
        del keys["retries"]  # those of a connection are others
        return keys

    def options(self) -> dict[str, Any]:
        """Returns the arguments of set_options."""
        keys = {**self.task_keys, "timeout": self.play_context.timeout}
        keys.update({name: v for name in ("password", "become_pass") if (v := getattr(self.play_context, name))})
        return {"task_keys": keys, "var_options": {**self.given["variables"], "_extras": {}}}

    def fill_context(self, context: Any) -> None:
        variables = self.given["variables"]
        if self.task.delegate_to:
            variables = {"ansible_delegated_vars": {self.task.delegate_to: variables}}
        base = play_context(self.given["keywords"], self.said["verbosity"])
        base.force_handlers = self.given["force_handlers"] or command_options().get("force_handlers", False)
        rendered = types.SimpleNamespace(template=lambda text: text)  # 2.16 renders delegate_to again
        made = base.set_task_and_variable_override(task=self.task, variables=variables, templar=rendered)
        vars(context).update({**vars(base), **vars(made)}, _finalized=True)
        for name, attribute in context.fattributes.items():  # as in post_validate, but the variables are rendered already
            if attribute.isa in ("int", "bool", "string") and (v := getattr(context, name)) is not None:
                setattr(context, name, context.get_validated_value(name, attribute, v, None))
        context.remote_addr, context.connection = context.remote_addr or self.said["host"], self.said["connection"]
        self.become = None
        if "become" in self.kinds:
            self.become = self.kinds["become"]()
            if getattr(self.become, "absent", False):
                self.become._play_context = context
            self.become.set_options(**self.options())
            context.set_become_plugin(self.become.name)
            context.prompt = self.become.prompt
            for option in "become_user", "become_flags", "become_exe", "become_pass":
                with contextlib.suppress(KeyError):  # not every plugin has it
                    setattr(context, option, self.become.get_option(option))

    def fill_shell(self, shell: Any) -> None:
        shell.__init__()
        shell.executable = self.play_context.executable
        shell.set_options(**self.options())

    def fill_connection(self, connection: Any) -> None:
        options = self.options()
        more = {"shell": self.shell, "task_uuid": self.task._uuid, "ansible_playbook_pid": str(os.getppid())}
        connection.__init__(self.play_context, None if core.tagged else sys.stdin, **more)
        connection.set_become_plugin(self.become)
        connection.set_options(**options)


def prepare_classes() -> None:
    """Makes the classes that every action needs, so that a process can do so before it forks."""
    for name in "Task", "Block", "Role", "PlayContext":
        len(deferred_class(playbook_class(name)).__base__.fattributes)  # ansible-core caches them
    importlib.import_module("ansible.vars.manager")
    vault_classes()
    context_variables()


def prepare_plugin(kind: str, name: str) -> None:
    """Does the same for a connection, shell or become plugin."""
    deferred_class(plugin_class(kind, name))
    option_variables(kind, name)


