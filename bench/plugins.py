#!/usr/bin/env python3
"""plugins.py: Python plugins on the controller, Volant beside ansible-core. It prints a Markdown table of wall times.

VOLANT_BIN is the directory of the programs. DEPS has ansible-core, jmespath, netaddr and the collections (bench/public/install.sh).
ONLY is a regular expression for the rows, and ITEMS the length of the shorter loops. The command fails if the two print different results.
"""

import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
VOLANT = [os.path.abspath(os.environ.get("VOLANT_BIN", ROOT / "bin")) + "/volant", "playbook"]
DEPS = Path(os.environ.get("DEPS", ROOT / ".cache/public")).resolve()
CORE = [f"{DEPS}/venv/bin/ansible-playbook"]
HOSTS = 100
SHORT_LOOP = int(os.environ.get("ITEMS", 150))  # with 750, ansible-core needs several minutes

PLUGINS = """
from ansible.plugins.callback import CallbackBase
from ansible.plugins.lookup import LookupBase

def home_of(users, name):
    return next(user['home'] for user in users if user['name'] == name)

class FilterModule:
    def filters(self):
        return {'home_of': home_of, 'take': lambda users, index: users.pop(index)['name'], 'same': lambda v: v}

class TestModule:
    def tests(self):
        return {'listed_in': lambda name, users: any(user['name'] == name for user in users)}

class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        return [home_of(terms[1] if terms[1:] else variables['users'], terms[0])]

class CallbackModule(CallbackBase):
    CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NAME, CALLBACK_NEEDS_ENABLED = 2.0, 'aggregate', 'mine', True

    def v2_runner_on_ok(self, result):
        pass
"""

# The expressions of loops, in which item is an index of users, and name is that user's.
LOOPS = {
    "a filter that searches its argument": "users | home_of(name)",
    "a filter that changes its argument": "users | take(item)",
    "a filter whose template could see a change": "(users | home_of(name)) ~ (users | length)",
    "the argument is a registered result": "read.json | home_of(name)",
    "a test": "name is listed_in(users)",
    "a lookup": "lookup('mine', name, users)",
    "a lookup that reads the variable": "lookup('mine', name)",
    "community.general.json_query": "users | community.general.json_query('[?uid==`' ~ (1000 + item) ~ '`].home')",
    "ansible.utils.ipaddr with a short list": "addresses[:4] | ansible.utils.ipaddr('address')",
    "a filter with a small argument": "name | same",
}


def play(task: dict[str, object], hosts: str = "localhost", before: tuple[object, ...] = ()) -> list[object]:
    return [{"hosts": hosts, "gather_facts": False, "vars_files": ["data.json"], "tasks": [*before, task]}]


def cases() -> list[tuple[str, list[object], dict[str, str]]]:
    """Returns the title, the playbook and the environment of each row."""
    one = play({"debug": {"msg": "{{ 1 | same }}"}})
    rows = [
        ("start: no plugin", play({"debug": {"msg": "1"}}), {}),
        ("start: one filter", one, {}),
        ("start: one filter, keep_connections = no", one, {"VOLANT_KEEP_CONNECTIONS": "no"}),
        ("start: one filter and a callback", one, {"ANSIBLE_CALLBACKS_ENABLED": "mine"}),
    ]
    read = {"command": "cat data.json", "register": "file"}, {"set_fact": {"read": {"json": "{{ (file.stdout | from_json).users }}"}}}
    for title, expression in LOOPS.items():
        items = 750 if title.startswith("a filter") else SHORT_LOOP
        task: dict[str, object] = {"debug": {"msg": "{{ " + expression + " }}"}, "loop": f"{{{{ range({items}) | list }}}}"}
        task["vars"] = {"name": "user{{ item }}"}
        rows.append((f"{items} items: {title}", play(task, before=read if "read." in expression else ()), {}))
    for title, expression in ("a filter", "home_of(inventory_hostname)"), ("json_query", "community.general.json_query('[?uid==`1000`]')"):
        rows.append((f"{HOSTS} hosts: {title}", play({"debug": {"msg": "{{ users | " + expression + " }}"}}, "all"), {}))
    return [row for row in rows if re.search(os.environ.get("ONLY", ""), row[0])]


def write_project(work: Path) -> None:
    for kind in "filter", "test", "lookup", "callback":
        (work / f"{kind}_plugins").mkdir()
        (work / f"{kind}_plugins/mine.py").write_text(PLUGINS)
    users = [{"name": f"user{i}", "uid": 1000 + i, "home": f"/home/user{i}", "groups": ["users", f"team{i % 9}"]} for i in range(750)]
    (work / "data.json").write_text(json.dumps({"users": users, "addresses": [f"10.0.0.{i}/24" for i in range(1, 9)]}))
    (work / "hosts").write_text("".join(f"user{i} ansible_connection=local\n" for i in range(HOSTS)))
    (work / "state").mkdir()


def run(command: list[str], work: Path, environment: dict[str, str]) -> tuple[float, list[str]]:
    """Returns the seconds that the playbook takes, and the lines that it prints, sorted."""
    environment = environment | {
        "PATH": os.environ["PATH"], "HOME": str(work), "LC_ALL": "C.UTF-8", "VOLANT_STATE_DIR": f"{work}/state",
        "VOLANT_ANSIBLE_CORE": f"{DEPS}/venv", "ANSIBLE_COLLECTIONS_PATH": f"{DEPS}/collections",
    }  # fmt: skip
    begin = time.monotonic()
    done = subprocess.run([*command, "-i", "hosts", "play.yml"], cwd=work, env=environment, input="", capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"plugins: {command[0]} failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return time.monotonic() - begin, sorted(done.stdout.splitlines())


def main() -> None:
    print("| case | ansible-core | Volant | times faster |\n|---|---|---|---|")
    with tempfile.TemporaryDirectory() as directory:  # the warm process ends when its socket is removed
        work = Path(directory)
        write_project(work)
        for title, playbook, environment in cases():
            (work / "play.yml").write_text(json.dumps(playbook))
            theirs, expected = run(CORE, work, environment)
            if run(VOLANT, work, environment)[1] != expected:  # this run fills the caches
                sys.exit(f"plugins: {title}: the results differ")
            ours = statistics.median(run(VOLANT, work, environment)[0] for _ in range(5 if title.startswith("start") else 1))
            print(f"| {title} | {theirs:.2f} s | {ours:.2f} s | {theirs / ours:.1f} |", flush=True)


if __name__ == "__main__":
    main()
