"""Runs volant compare for each project on a new and on a converged host. README.md describes the table."""
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

from bench.public import lab
from bench.public.plans import execute
from bench.public.project import Project

HEADER = '''| project | host | verdict | differences | tasks that ran and were the same | skipped by both | not compared | time |
| --- | --- | --- | --- | --- | --- | --- | --- |'''
CODES = {'same': 0, 'different': 1, 'error': 2, 'incomplete': 3}


def cells(code: int, output: str) -> list[str]:
    """Returns the verdict, the number of differences and the numbers of tasks."""
    try:
        report = json.loads(output)
        verdict, tasks = report['verdict'], report['tasks']
        counts = [f'{tasks["same"]} of {tasks["total"]}', str(tasks['skipped']), str(tasks['not_compared'])]
        return [verdict if CODES[verdict] == code else f'{verdict}, but exit code {code}', str(len(report['differences'] or [])), *counts]
    except (ValueError, KeyError, TypeError):
        return [f'no report, exit code {code}', '-', '-', '-', '-']


def compare(work: Path, stem: Path) -> list[str]:
    """Returns the cells of a row, from the verdict on."""
    code, output, seconds = execute(work / 'compare', stem)
    Path(f'{stem}.out').replace(f'{stem}.json')
    return [*cells(code, output), f'{seconds:.1f} s']


def run_project(project: Project, checkout: Path, out: Path) -> Iterator[list[str]]:
    """Yields the rows of the host before and after volant playbook."""
    out.mkdir(parents=True, exist_ok=True)
    for file in out.glob('compare.*'):
        file.unlink()
    with lab.prepared(project, checkout) as work:
        yield [project.title, 'new', *compare(work, out / 'compare.new')]
        code, _, _ = execute(work / 'volant', out / 'compare.playbook')
        yield [project.title, 'playbook failed' if code else 'converged', *compare(work, out / 'compare.converged')]
        if os.environ.get('HOLD') == '1':
            lab.say(f'holding the host: run {work}/compare, {work}/volant or {work}/pipelining; end process {os.getpid()} to remove it')
            signal.pause()


def run(projects: list[tuple[Project, Path]], out: Path) -> int:
    """Prints the table, each row as soon as it is known. Returns 0 if all hosts converged without a difference or an error."""
    print(HEADER, flush=True)
    code = 0
    for project, checkout in projects:
        try:
            for row in run_project(project, checkout, out / project.name):
                print(f'| {" | ".join(row)} |', flush=True)
                code |= row[1] == 'playbook failed' or row[2] not in ('same', 'incomplete')
        except subprocess.CalledProcessError as error:
            lab.say(f'{project.name}: preparing the host failed with exit code {error.returncode}')
            code = 1
    lab.say(f'the reports are in {out}')
    return code
