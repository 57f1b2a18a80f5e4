"""Locks each project, and runs it from a fresh clone with nothing else installed. README.md describes the table."""
import dataclasses
import os
import re
import shlex
import subprocess
from pathlib import Path

from bench.public import lab
from bench.public.plans import execute
from bench.public.project import Project

HEADER = '''| project | result | lock | build | playbook | recap |
| --- | --- | --- | --- | --- | --- |'''


def commit(repository: Path) -> None:
    for arguments in ['init', '-q'], ['add', '--all', '--force'], ['commit', '-q', '-m', 'lock']:
        lab.call('git', '-C', repository, '-c', 'user.name=bench', '-c', 'user.email=bench@example.com', *arguments)


def online(work: Path, directory: str, home: str, *arguments: str) -> Path:
    """Returns a script that runs volant lock outside the lab, with the caller's settings for package sources."""
    (work / home).mkdir(exist_ok=True)
    unset = [f'--unset={name}' for name in os.environ if name.startswith(('VOLANT_', 'XDG_', 'PYTHON'))]
    command = ['env', '-C', f'{work}/{directory}', *unset, f'HOME={work}/{home}', f'PATH={lab.SYSTEM_PATH}',
               f'VOLANT_STATE_DIR={work}/{home}/state', f'{lab.BIN}/volant', 'lock', *arguments]
    lab.write_script(work / f'lock-{directory}', f'exec {shlex.join(command)}')
    return work / f'lock-{directory}'


def run_project(project: Project, checkout: Path, out: Path) -> list[str]:
    """Returns the cells of a row, from the result on."""
    out.mkdir(parents=True, exist_ok=True)
    with lab.prepared(dataclasses.replace(project, directory='{checkout}'), checkout) as work:
        origin = (work / 'checkout').rename(work / 'origin')
        code, _, locking = execute(online(work, 'origin', 'author'), out / 'lock.resolve')
        if code:
            return ['lock failed', *'----']
        (out / 'volant.lock').write_bytes((origin / 'volant.lock').read_bytes())
        commit(origin)
        lab.call('git', 'clone', '-q', origin, work / 'checkout')
        code, _, building = execute(online(work, 'checkout', 'home', '--install'), out / 'lock.build')
        if code:
            return ['build failed', *'----']
        code, output, running = execute(work / 'locked', out / 'lock.playbook')
        times = [f'{seconds:.1f} s' for seconds in (locking, building, running)]
        recap = ', '.join(f'{ok} {changed}' for ok, changed in re.findall(r': (ok=\d+) +(changed=\d+)', output))
        return ['playbook failed' if code else 'succeeded', *times, recap]


def run(projects: list[tuple[Project, Path]], out: Path) -> int:
    """Prints the table, each row as soon as it is known. Returns 0 if every playbook succeeded."""
    print(HEADER, flush=True)
    code = 0
    for project, checkout in projects:
        try:
            row = run_project(project, checkout, out / project.name)
        except subprocess.CalledProcessError as error:
            row = [f'preparation failed with exit code {error.returncode}', *'----']
        print(f'| {project.title} | {" | ".join(row)} |', flush=True)
        code |= row[0] != 'succeeded'
    lab.say(f'the locks and the output are in {out}')
    return code
