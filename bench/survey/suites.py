"""The usual size of each suite, and the project and hosts that it needs at a size."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from bench.survey.steps import read
from bench.survey.workspace import SERVER, Workspace

Size = dict[str, int]

RACKS = 10
CONFIG = "[defaults]\ninventory = inventory\ninterpreter_python = /usr/bin/python3\n[connection]\npipelining = true\n"
HERE = Path(__file__).resolve().parent

ROLE_TASKS = """\
- name: Packages STEP of ROLE
  ansible.builtin.package: {name: "{{ ROLE_vSTEP.packages }}", state: present}
  tags: [packages]
- name: Directories STEP of ROLE
  file: {path: "{{ ROLE_vSTEP.path }}/{{ item }}", state: directory, mode: "0755"}
  loop: [etc, log]
- name: Configuration STEP of ROLE
  template: {src: conf.j2, dest: "{{ ROLE_vSTEP.path }}/etc/conf"}
  notify: Restart ROLE
- name: Status STEP of ROLE
  command: ROLE --status {{ ROLE_vSTEP.path | quote }}
  register: status
  changed_when: false
- name: Line STEP of ROLE
  lineinfile: path=/etc/ROLE line="stepSTEP={{ weight | default(1) }}"
  when: status.stdout is search('STEP')
"""
TASKS_OF_ROLE = 30
TEMPLATE = "{% for k, v in ROLE_v0 | dictsort %}\n{{ k }} = {{ v | to_json }}\n{% endfor %}\n"


def play(hosts: str, tasks: list[str], facts: bool = False) -> str:
    return f"- hosts: {hosts}\n  gather_facts: {facts}\n  gather_subset: [min]\n  tasks:\n" + "".join(f"    - {task}\n" for task in tasks)


def text_of(length: int) -> str:
    """Returns lines like those of a configuration file."""
    return "".join(f"option_{i:07d} = on\n" for i in range(length // 20))


def racks(hosts: list[str]) -> str:
    """Returns groups in the INI format that divide the hosts."""
    groups = "".join(f"[rack{r}]\n" + "".join(f"{h}\n" for h in hosts[r::RACKS]) for r in range(RACKS))
    return groups + "[racks:children]\n" + "".join(f"rack{r}\n" for r in range(RACKS))


def write_roles(w: Workspace, count: int) -> None:
    """Writes roles, and site.yml with a play for each rack."""
    names = [f"role{r}" for r in range(count)]
    for name in names:
        steps = [ROLE_TASKS.replace("ROLE", name).replace("STEP", str(i)) for i in range(6)]
        w.write(f"roles/{name}/tasks/main.yml", "".join(steps[:3]) + "- import_tasks: more.yml\n")
        w.write(f"roles/{name}/tasks/more.yml", "".join(steps[3:]))
        defaults = (f'{name}_v{i}: {{path: "/srv/{{{{ region }}}}/{i}", packages: [a, b]}}\n' for i in range(20))
        w.write(f"roles/{name}/defaults/main.yml", "".join(defaults))
        w.write(f"roles/{name}/handlers/main.yml", f"- name: Restart {name}\n  service: {{name: {name}, state: restarted}}\n")
        w.write(f"roles/{name}/templates/conf.j2", TEMPLATE.replace("ROLE", name))
    w.write("site.yml", "".join(f"- hosts: rack{r}\n  become: true\n  roles: [{', '.join(names[r::RACKS])}]\n" for r in range(RACKS)))


def prepare_project(w: Workspace, size: Size) -> None:
    hosts = [f"h{i:05d}" for i in range(size["hosts"])]
    w.write("inventory/hosts.ini", "".join(f"{h} weight={i}\n" for i, h in enumerate(hosts)) + racks(hosts) + "[all:vars]\nregion=north\n")
    members = ("".join(f"        {h}: {{weight: {r}}}\n" for h in hosts[r::RACKS]) for r in range(RACKS))
    w.write("hosts.yml", "all:\n  children:\n" + "".join(f"    rack{r}:\n      hosts:\n{text}" for r, text in enumerate(members)))
    for r in range(RACKS):
        w.write(f"group_vars/rack{r}.yml", "".join(f"setting{i}: {r}\n" for i in range(20)))
    for host in hosts[::10]:
        w.write(f"host_vars/{host}.yml", f"serial_number: {host}\n")
    write_roles(w, size["tasks"] // TASKS_OF_ROLE)

    items = f'loop: "{{{{ range({size["items"]}) | list }}}}"'
    for i in range(size["items"]):
        w.write(f"parts/{i}.yml", "- debug: {msg: one}\n")
    w.write("includes.yml", play("h00000", [f'{{include_tasks: "parts/{{{{ item }}}}.yml", {items}}}']))
    w.write("variables.yml", play("h00000", [f'{{debug: {{msg: "{{{{ weight }}}} {{{{ region }}}}"}}, {items}}}']))
    w.write("data.txt", text_of(size["bytes"]))
    w.write("password", "survey\n")
    w.write("other-password", "another\n")
    w.write("volant.yml", "jobs:\n" + "".join(f"  job{i}: {{playbook: site.yml, limit: rack{i % RACKS}}}\n" for i in range(size["items"])))
    w.variables["source"] = str(HERE.parent.parent)


def start_lab(w: Workspace, hosts: int) -> None:
    """Starts hosts with SSH and real agents, each with a directory for its files."""
    w.shell(f"volant-lab process up --hosts {hosts} --dir {{top}}/lab && seq -f '{{top}}/files/h%g' {hosts} | xargs mkdir -p")
    w.write("inventory/lab.ini", (w.top / "lab/inventory.ini").read_text())
    w.write("group_vars/lab.yml", f'files: "{w.top}/files/{{{{ inventory_hostname }}}}"\nversion: 1\n')


def prepare_lab(w: Workspace, size: Size) -> None:
    start_lab(w, size["hosts"])
    w.write("data.txt", text_of(size["bytes"]))
    w.write("site.yml", play("lab", [
        *(f'copy: {{dest: "{{{{ files }}}}/task{i}", content: "{{{{ inventory_hostname }}}}"}}' for i in range(size["tasks"])),
        f'{{file: {{path: "{{{{ files }}}}/item{{{{ item }}}}", state: directory}}, loop: "{{{{ range({size["items"]}) | list }}}}"}}',
        'copy: {src: data.txt, dest: "{{ files }}/data"}',
    ]))
    w.write("local.yml", play("localhost", ["ping:"] * size["tasks"]))
    w.write("console.txt", "ping\n")
    w.shell("git init -qb main && git add . && git commit -qm first && volant adhoc lab -m ping")


def simulate(w: Workspace, size: Size) -> None:
    """Starts simulated hosts, of which a tenth drift in check mode, and writes their playbooks."""
    w.start(f"volant-lab simulate --agents {size['hosts']} --memory --recorded --dir {{top}}", "simulated")
    inventory = (w.top / "inventory.ini").read_text().replace("[lab]", "[simulated]")
    w.write("inventory/simulated.ini", inventory + racks(re.findall(r"(?m)^s\d+", inventory)))
    drifts = "changed_when: ansible_check_mode and 'rack0' in group_names"
    w.write("data.txt", text_of(size["bytes"]))
    w.write("site.yml", play("racks", [
        *(f'{{name: Step {i}, ping: {{}}, {drifts if i % 5 == 0 else "changed_when: false"}}}' for i in range(size["tasks"])),
        f'{{name: Items, ping: {{}}, loop: "{{{{ range({size["items"]}) | list }}}}", {drifts}}}',
        """{name: Report, debug: {msg: "{{ inventory_hostname }} {{ lookup('file', 'data.txt') }}"}}""",
    ], facts=True))
    directory = f'file: {{path: "{w.top}/missing/NUMBER", state: directory}}'
    w.write("change.yml", play("racks", [directory.replace("NUMBER", str(i)) for i in range(size["tasks"])]))
    # The digest makes each host's failure a finding of its own.
    w.write("broken.yml", play("racks", ['{name: Free space, fail: {msg: "No space left: {{ inventory_hostname | hash }}"}}']))
    w.write("short.yml", play("s00001:s00002", ["ping:"]))


def prepare_fleet(w: Workspace, size: Size) -> None:
    simulate(w, size)
    w.shell(f"for run in $(seq {size['history']}); do volant playbook short.yml || exit; done")


JOBS = """\
defaults: {inventory: inventory}
adhoc: {inventory: inventory}
jobs:
  site: {playbook: site.yml, schedules: [{cron: "0 0 29 2 *", zone: UTC, check: true}]}
  broken: {playbook: broken.yml}
  short: {playbook: short.yml}
  guarded: {playbook: site.yml, approve: leads}
  change: {playbook: change.yml}
  planned: {playbook: change.yml, approve: leads, plan: true}
  waves: {playbook: files.yml, vars: {version: 3}, rollout: {waves: [canary, 100%], bake: 1h}}
  files: {playbook: files.yml}
"""

SETTINGS = f"""\
listen: {SERVER}
relay: {{listen: "127.0.0.1:8441", address: "127.0.0.1:8441"}}
teams: {{leads: {{users: [ana, ben]}}}}
projects: {{shop: {{git: PROJECT, ref: main}}}}
"""


def prepare_server(w: Workspace, size: Size) -> None:
    simulate(w, size)
    start_lab(w, 2)
    w.write("files.yml", play("lab", ['copy: {dest: "{{ files }}/version", content: "{{ version }}"}']))
    w.write("volant.yml", JOBS)
    w.write("../password", "three blue kettles\n")
    w.write("../state/server.yml", SETTINGS.replace("PROJECT", str(w.dir)))
    w.shell("chmod 600 ../password ../state/server.yml && git init -qb main && git add . && git commit -qm first")
    w.server, log = w.start("volant serve --dir {top}/state", r"/first/\S+\n")
    w.variables["first"] = re.findall(r"/first/\S+", log)[0]
    start, run, results = read("server-setup")
    for step in start.steps + run.steps * size["history"] + results.steps:
        w.run(step)
    w.settle()


@dataclass
class Suite:
    name: str  # of its file in cases/
    usual: Size
    prepare: Callable[[Workspace, Size], None]
    core: tuple[str, ...] = ()  # the sizes at which ansible-core runs: "usual" and dimensions


SUITES = [
    Suite(
        "project", {"hosts": 500, "tasks": 300, "items": 20, "bytes": 1_000_000}, prepare_project,
        ("usual", "hosts", "tasks", "items", "bytes"),
    ),
    Suite("lab", {"hosts": 2, "tasks": 3, "items": 3, "bytes": 1_000_000}, prepare_lab, ("usual",)),
    Suite("fleet", {"hosts": 200, "tasks": 10, "items": 5, "bytes": 1000, "history": 10}, prepare_fleet),
    Suite("server", {"hosts": 200, "tasks": 10, "items": 5, "bytes": 1000, "history": 20}, prepare_server),
]
