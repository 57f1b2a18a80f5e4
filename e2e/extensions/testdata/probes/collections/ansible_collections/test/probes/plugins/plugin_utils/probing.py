"""Prints the attributes that attributes.txt lists, as JSON lines in the file PROBE_LOG."""

import json
import os
import re
import sys
from collections.abc import Mapping, Set

from ansible import context, errors, template

HOME = os.path.dirname(os.environ["PROBE_LOG"])
VAULTED = os.path.join(HOME, "vaulted.yml")
LINE = re.compile(r"(\w+) ((\w+)([.\[(])([^\])]+).?)")
trust = getattr(template, "trust_as_template", lambda text: text)


def read(path):
    with open(path) as file:
        return file.read()


def exists(method):
    return callable(method)


def names(mapping):
    return sorted(name for name in mapping if not name.startswith("volant_"))


def chosen(*keys):
    """Returns a function that takes those keys from a mapping, or from the result of a method."""
    return lambda v: {key: (v() if callable(v) else v).get(key, "absent") for key in keys}


FIELDS = chosen("name", "action", "become", "become_user", "check_mode", "delegate_to", "no_log", "when")

# How to read what is not a plain value or a method without arguments.
READERS = {
    "connection._options": chosen("remote_user", "port"),
    "connection.close": exists,
    "connection.exec_command": exists,
    "connection.get_option": lambda f: f("pipelining") in (True, False),
    "connection.reset": exists,
    "connection.set_option": exists,
    "host._uuid": bool,
    "host.get_vars": lambda f: {k: v for k, v in f().items() if k.startswith(("of_", "group_", "inventory_"))},
    "host.groups": lambda groups: sorted(map(str, groups)),
    "host.vars": names,
    "inventory.add_child": lambda f: f("probed", "added"),
    "inventory.add_group": lambda f: f("probed"),
    "inventory.add_host": lambda f: f("added"),
    "inventory.get_host": lambda f: f("near"),
    "inventory.set_variable": lambda f: f("added", "of_plugin", 1),
    "loader._FILE_CACHE": lambda cache: sorted(path for path in cache if path.endswith(("site.yml", "tasks/main.yml"))),
    "loader._vault": lambda vault: vault.decrypt(read(VAULTED)),
    "loader.cleanup_tmp_file": lambda f: f(VAULTED),
    "loader.get_basedir": lambda f: os.path.abspath(f()),
    "loader.get_real_file": lambda f: read(f(VAULTED)),
    "loader.get_text_file_contents": lambda f: f(VAULTED),
    "loader.load": lambda f: f("a: [1, yes]"),
    "loader.load_from_file": lambda f: f(VAULTED),
    "loader.path_dwim_relative": lambda f: f(os.path.join(HOME, "roles/main"), "files", "found.txt"),
    "play._uuid": bool,
    "result._result": chosen("changed", "failed", "skipped", "msg", "censored", "item"),
    "result._task_fields": FIELDS,
    "shared_loader_obj.action_loader": lambda loader: loader.has_plugin("test.probes.probe"),
    "shared_loader_obj.connection_loader": lambda loader: loader.has_plugin("local"),
    "shared_loader_obj.module_loader": lambda loader: loader.has_plugin("ping"),
    "shell.join_path": lambda f: f("a", "b"),
    "shell.path_has_trailing_slash": lambda f: f("a/"),
    "stats.summarize": lambda f: f("near"),
    "task._uuid": bool,
    "task.args": lambda args: {k: v for k, v in args.items() if k != "apply"},  # ansible-core makes a block of it in place.
    "task.dump_attrs": FIELDS,
    "task.is_host_notified": lambda f: f(None),
    "task.notified_hosts": lambda hosts: sorted(map(str, hosts)),
    "task.serialize": FIELDS,
    "task_vars[ansible_delegated_vars]": lambda v: {host: chosen("inventory_hostname", "ansible_connection")(v[host]) for host in v},
    "task_vars[hostvars]": lambda v: sorted(set(v) - {"localhost"}),  # 2.16 lists the implicit host.
    "task_vars[vars]": chosen("of_play"),
    "templar.available_variables": chosen("of_play"),
    "templar.copy_with_new_env": lambda f: f(available_variables={"a": 1}).template(trust("{{ a + 1 }}")),
    "templar.do_template": lambda f: f(trust("{{ of_play }}")),
    "templar.environment": lambda env: [env.variable_start_string, env.loader.searchpath],
    "templar.evaluate_expression": lambda f: f(trust("of_play")),
    "templar.is_template": lambda f: f(trust("{{ 1 }}")),
    "templar.template": lambda f: f(trust("{{ [1 + 1, of_play | default('none')] }}")),
    "variable_manager.get_vars": chosen("of_extra", "playbook_dir"),
}


def show(v):
    """Returns v as JSON data. An object of the engine becomes its class and its name."""
    if v is None or isinstance(v, (bool, int, float)):
        return v
    if isinstance(v, bytes):
        return v.decode()
    kinds = [kind.__name__ for kind in type(v).__mro__ if kind.__module__.startswith("ansible.")]
    if isinstance(v, str) or {"EncryptedString", "AnsibleVaultEncryptedUnicode"} & set(kinds):
        return str(v)
    if isinstance(v, Mapping):
        return {str(key): show(v[key]) for key in v}
    if isinstance(v, Set):
        return sorted(show(e) for e in v)
    if isinstance(v, (list, tuple)):
        return [show(e) for e in v]
    if "Block" in kinds:
        return "<Block>"
    if "LoopControl" in kinds:
        return f"<LoopControl {v.loop_var}>"
    name = v.get_name() if hasattr(v, "get_name") else getattr(v, "_load_name", "")
    return f"<{kinds[0] if kinds else type(v).__name__} {name}>"


def value_of(thing, path, how, name):
    if how == "(":
        v = thing.get_option(name)
    elif how == "[":
        if name not in thing:
            return "absent"
        v = thing[name]
    else:
        v = getattr(thing, name)
    if path in READERS:
        return READERS[path](v)
    v = v() if callable(v) else v
    is_unordered = name in ("tags", "skip_tags", "ansible_role_names", "ansible_run_tags")
    return sorted(v) if is_unordered and v else v


def attempt(function, *args):
    try:
        return show(function(*args))
    except (AttributeError, KeyError) as ex:  # Their messages name classes.
        return f"raises {type(ex).__name__}"
    except Exception as ex:
        return f"raises {type(ex).__name__}: {ex}"


def probe(kind, place, **things):
    """Prints what the kind of plugin reads on the things. A function stands for its result."""
    things["CLIARGS"] = context.CLIARGS
    values = {}
    for line in read(os.path.join(HOME, "attributes.txt")).splitlines():
        if not line.startswith(kind + " "):
            continue
        _, path, owner, how, name = LINE.fullmatch(line).groups()
        if owner in things:
            thing = things[owner]
            values[path] = attempt(lambda: value_of(thing() if callable(thing) else thing, path, how, name))  # noqa: B023
    record = json.dumps({"kind": kind, "place": place, "values": values}, sort_keys=True) + "\n"
    log = os.open(os.environ["PROBE_LOG"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(log, record.encode())  # One write keeps the lines of several processes apart.
    os.close(log)


def throw(name):
    """Raises the exception of that name, unless the name is empty."""
    if name == "SystemExit":
        sys.exit(7)
    if name == "chained":
        raise errors.AnsibleError("outer") from ValueError("inner")
    if name:
        raise (getattr(errors, name, None) or getattr(sys.modules["builtins"], name))("as planned")
