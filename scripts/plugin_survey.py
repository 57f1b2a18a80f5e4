"""Lists what plugins read on the objects that the engine gives them.

Usage: plugin_survey.py [--check LIST] SITE_PACKAGES

Each line of the output has the kind of plugin and one attribute, such as `action task._role`, one
key, such as `callback CLIARGS[tags]`, or one option, such as `action shell(remote_tmp)`. A comment
gives the number of files that read it, and one of them. With --check, the script prints only what
the file LIST lacks, and fails if there is any.

The survey follows assignments within a file, and imports from a collection's plugin_utils. It does
not see an attribute whose name is computed.
"""

import argparse
import ast
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path

KINDS = ("action", "lookup", "inventory", "callback")

# The callbacks outside of collections, relative to site-packages.
OTHER_CALLBACKS = ("ara/plugins/callback/*.py", "ansible_runner/display_callback/callback/*.py")

# The object that an attribute, or the call of a method, leads to. "self" is the plugin.
LINKS = {
    "self": {
        "_task": "task",
        "_play_context": "play_context",
        "_connection": "connection",
        "_loader": "loader",
        "loader": "loader",
        "_templar": "templar",
        "templar": "templar",
        "_shared_loader_obj": "shared_loader_obj",
        "inventory": "inventory",
    },
    "task": {
        "_role": "role",
        "_parent": "parent",
        "_loader": "loader",
        "_variable_manager": "variable_manager",
        "get_variable_manager": "variable_manager",
        "get_loader": "loader",
        "get_play": "play",
        "copy": "task",
        "loop_control": "loop_control",
    },
    "parent": {"_parent": "parent", "_play": "play", "_role": "role"},
    "play": {
        "_variable_manager": "variable_manager",
        "get_variable_manager": "variable_manager",
        "get_loader": "loader",
        "_loader": "loader",
    },
    "playbook": {"_loader": "loader", "get_loader": "loader"},
    "connection": {"_shell": "shell", "become": "become", "_play_context": "play_context"},
    "templar": {
        "available_variables": "task_vars",
        "_available_variables": "task_vars",
        "copy_with_new_env": "templar",
        "_loader": "loader",
    },
    "variable_manager": {"_inventory": "inventory", "_loader": "loader"},
    "inventory": {"get_host": "host"},
    "result": {"_task": "task", "task": "task", "_host": "host", "host": "host"},
    "included_file": {"_task": "task"},
}

# The object that an element of an attribute, or of a method's result, is.
ELEMENTS = {
    "inventory": {"hosts": "host", "groups": "group", "get_hosts": "host"},
    "host": {"groups": "group", "get_groups": "group"},
    "group": {"hosts": "host", "get_hosts": "host", "child_groups": "group", "parent_groups": "group"},
    "playbook": {"get_plays": "play", "_entries": "play"},
    "play": {"roles": "role", "get_roles": "role"},
    "included_file": {"_hosts": "host"},
}

# The objects that parameters are, by their names.
PARAMETERS = {
    "action": {"task_vars": "task_vars", "task": "task", "connection": "connection", "play_context": "play_context", "templar": "templar"},
    "lookup": {"variables": "task_vars", "templar": "templar", "loader": "loader"},
    "inventory": {"inventory": "inventory", "loader": "loader", "templar": "templar"},
    "callback": {
        "result": "result",
        "task": "task",
        "handler": "task",
        "play": "play",
        "playbook": "playbook",
        "host": "host",
        "stats": "stats",
        "included_file": "included_file",
        "play_context": "play_context",
    },
}

MAPPINGS = ("task_vars", "hostvars", "CLIARGS")
HAVE_OPTIONS = ("connection", "shell", "become")


def text_of(node: ast.expr) -> str | None:
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else None


def access(node: ast.AST) -> tuple[ast.expr, str] | None:
    """Returns the owner and name of the attribute that node reads, also through getattr or hasattr."""
    if isinstance(node, ast.Attribute):
        return node.value, node.attr
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in ("getattr", "hasattr") and len(node.args) > 1:
        name = text_of(node.args[1])
        return (node.args[0], name) if name else None
    return None


def key_access(node: ast.AST, method: str = "get") -> tuple[ast.expr, ast.expr] | None:
    """Returns the owner and key of a subscript, or of a call of the method."""
    if isinstance(node, ast.Subscript):
        return node.value, node.slice
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == method and node.args:
        return node.func.value, node.args[0]
    return None


class Survey:
    """Finds the objects that the expressions of one file stand for."""

    def __init__(self, kind: str, tree: ast.Module) -> None:
        self.kind = kind
        self.functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]
        self.fields = dict(LINKS["self"])
        self.names: dict[str, str] = {}

    def object_of(self, node: ast.expr) -> str | None:
        if isinstance(node, ast.Name):
            return "CLIARGS" if node.id == "CLIARGS" else self.names.get(node.id)
        if isinstance(node, ast.BoolOp):
            return self.object_of(node.values[0])
        if found := key_access(node):
            return self.value_of(*found)
        if found_attribute := access(node):
            owner, name = self.object_of(found_attribute[0]), found_attribute[1]
            if name == "CLIARGS":
                return name
            return self.fields.get(name) if owner == "self" else LINKS.get(owner or "", {}).get(name)
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute):
            return self.object_of(node.func)
        return None

    def value_of(self, mapping: ast.expr, key: ast.expr) -> str | None:
        owner = self.object_of(mapping)
        if owner == "task_vars" and text_of(key) == "hostvars":
            return "all_hostvars"
        return "hostvars" if owner == "all_hostvars" else self.element_of(mapping)

    def element_of(self, node: ast.expr) -> str | None:
        found = access(node.func if isinstance(node, ast.Call) else node)
        if found is None:
            return None
        return ELEMENTS.get(self.object_of(found[0]) or "", {}).get(found[1])

    def bind(self, target: ast.expr, thing: str | None) -> None:
        if thing is None or thing == "self":
            return
        if isinstance(target, ast.Name):
            self.names[target.id] = thing
        elif isinstance(target, ast.Attribute) and self.object_of(target.value) == "self":
            self.fields[target.attr] = thing

    def enter(self, function: ast.FunctionDef) -> None:
        """Learns what the function's parameters and variables are."""
        known = PARAMETERS[self.kind]
        self.names = {"self": "self"} | {a.arg: known[a.arg] for a in function.args.args if a.arg in known}
        for node in ast.walk(function):
            if isinstance(node, ast.Assign):
                for target in node.targets:
                    self.bind(target, self.object_of(node.value))
            elif isinstance(node, ast.For | ast.comprehension):
                self.bind(node.target, self.element_of(node.iter))

    def read_by(self, node: ast.AST) -> Iterator[str]:
        if found := access(node):
            owner = self.object_of(found[0])
            is_written = isinstance(node, ast.Attribute) and not isinstance(node.ctx, ast.Load)
            if owner not in (None, "self", "all_hostvars", *MAPPINGS) and not is_written:
                yield f"{owner}.{found[1]}"
        if isinstance(node, ast.Subscript) and not isinstance(node.ctx, ast.Load):
            return
        if (item := key_access(node)) and self.object_of(item[0]) in MAPPINGS and text_of(item[1]):
            yield f"{self.object_of(item[0])}[{text_of(item[1])}]"
        if (option := key_access(node, "get_option")) and self.object_of(option[0]) in HAVE_OPTIONS and text_of(option[1]):
            yield f"{self.object_of(option[0])}({text_of(option[1])})"

    def reads(self) -> set[str]:
        for function in self.functions:  # One method may store an object that an earlier one reads.
            self.enter(function)
        found: set[str] = set()
        for function in self.functions:
            self.enter(function)
            for node in ast.walk(function):
                found.update(self.read_by(node))
        return found


def imported(site: Path, file: Path, tree: ast.Module) -> Iterator[Path]:
    """Yields the files of plugin_utils that a file imports."""
    for node in ast.walk(tree):
        if not isinstance(node, ast.ImportFrom):
            continue
        start = file.parents[node.level - 1] if node.level else site
        module = start.joinpath(*(node.module or "").split("."))
        for path in (module, *(module / alias.name for alias in node.names)):
            if "plugin_utils" in path.parts and path.with_suffix(".py").is_file():
                yield path.with_suffix(".py")


def survey(site: Path) -> dict[str, list[str]]:
    """Returns the files that read each attribute, by the line that names the attribute."""
    readers: dict[str, list[str]] = {}
    for kind in KINDS:
        patterns = [f"ansible_collections/*/*/plugins/{kind}/**/*.py", *(OTHER_CALLBACKS if kind == "callback" else ())]
        pending = sorted({file for pattern in patterns for file in site.glob(pattern)})
        if not pending:
            raise SystemExit(f"plugin_survey: {site} has no {kind} plugins")
        seen = set(pending)
        for file in pending:
            with warnings.catch_warnings(action="ignore"):  # Some plugins have invalid escapes.
                tree = ast.parse(file.read_bytes(), str(file))
            for read in Survey(kind, tree).reads():
                readers.setdefault(f"{kind} {read}", []).append(str(file.relative_to(site)).removeprefix("ansible_collections/"))
            more = sorted(set(imported(site, file, tree)) - seen)
            seen.update(more)
            pending.extend(more)
    return readers


def missing(readers: dict[str, list[str]], listed: str) -> dict[str, list[str]]:
    """Returns the readers of what the text of a list lacks."""
    known = {line.partition("#")[0].strip() for line in listed.splitlines()}
    return {read: files for read, files in readers.items() if read not in known}


def main() -> int:
    parser = argparse.ArgumentParser(description="Lists what plugins read on the objects that the engine gives them.")
    parser.add_argument("--check", type=Path, metavar="LIST", help="print only what LIST lacks, and fail if there is any")
    parser.add_argument("site", type=Path, metavar="SITE_PACKAGES")
    args = parser.parse_args()
    readers = survey(args.site)
    if args.check:
        readers = missing(readers, args.check.read_text())
    for read, files in sorted(readers.items()):
        print(f"{read}  # {len(files)}: {files[0]}")
    if args.check and readers:
        print(f"plugin_survey: add these lines to {args.check}, so that the probes print them", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
