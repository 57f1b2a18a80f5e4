"""Plans and applies each project on a new and on a converged host. README.md describes the table."""
import gzip
import json
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from bench.public import lab
from bench.public.project import Project

HEADER = '''| project | host | apply | any arguments | lines | plan time | apply time |
| --- | --- | --- | --- | --- | --- | --- |'''
FINISHED = 'finished'
CODE_STALE = 6


def execute(script: Path, stem: Path) -> tuple[int, str, float]:
    """Runs a script with its output in stem.out and stem.err. Returns the exit code, the standard output and the seconds."""
    out, start = Path(f'{stem}.out'), time.monotonic()
    with out.open('w') as stdout, Path(f'{stem}.err').open('w') as stderr:
        argv = ['timeout', '-k', '10', str(lab.PASS_LIMIT), str(script)]
        code = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr).returncode
    seconds = time.monotonic() - start
    lab.say(f'{stem.parent.name}: {stem.name}: exit code {code}, {seconds:.1f} s')
    return code, out.read_text(errors='replace'), seconds


def read_report(file: Path) -> Any:
    """Returns the report of a saved plan, which is a header line and JSON in gzip format."""
    return json.loads(gzip.decompress(file.read_bytes().partition(b'\n')[2]))['report']


def allows_any(entry: Any) -> bool:
    """Reports whether apply allows any arguments. Plans of 0.3.0 do so for the class known_at_apply, and have no details for it."""
    return bool(entry.get('any_arguments') or entry['class'] == 'known_at_apply' and not entry.get('check') and not entry.get('arguments'))


def count_tasks(entries: list[Any]) -> tuple[int, int]:
    """Returns any_arguments and tasks of the plan's summary, which a saved plan does not contain."""
    return len({entry['task']['id'] for entry in entries if allows_any(entry)}), len({entry['task']['id'] for entry in entries})


def outcome(code: int, output: str) -> str:
    """Names the result of volant apply."""
    if code == 0:
        return FINISHED
    if code == CODE_STALE:
        return 'stale'
    return 'refused' if 'Refused by the plan' in output else 'failed'


def plan_and_apply(work: Path, stem: Path) -> list[str]:
    """Returns the cells of a row, from the column "apply" on."""
    saved = work / 'site.plan'
    saved.unlink(missing_ok=True)
    code, text, plan_seconds = execute(work / 'plan', Path(f'{stem}.plan'))
    result, share, apply_time = 'could not be planned', '-', '-'
    if saved.exists():
        report = read_report(saved)
        Path(f'{stem}.plan.json').write_text(json.dumps(report, indent=1))
        unbound, listed = count_tasks(report['entries'] or [])
        share = f'{unbound} of {listed} ({unbound / max(listed, 1):.1%})'
        if code == 0 and not report.get('failures'):
            code, output, seconds = execute(work / 'apply', Path(f'{stem}.apply'))
            result, apply_time = outcome(code, output), f'{seconds:.1f} s'
    return [result, share, str(text.count('\n')), f'{plan_seconds:.1f} s', apply_time]


def run_project(project: Project, checkout: Path, out: Path) -> Iterator[list[str]]:
    """Yields the rows of the new and of the converged host."""
    out.mkdir(parents=True, exist_ok=True)
    for file in *out.glob('new.*'), *out.glob('converged.*'):
        file.unlink()
    with lab.prepared(project, checkout) as work:
        for host in 'new', 'converged':
            cells = plan_and_apply(work, out / host)
            yield [project.title, host, *cells]
            if os.environ.get('HOLD') == '1' and (cells[0] != FINISHED or host == 'converged'):
                lab.say(f'holding the host: run {work}/plan, {work}/apply or {work}/volant; end process {os.getpid()} to remove it')
                signal.pause()
            if host == 'new' and cells[0] != FINISHED and execute(work / 'volant', out / 'new.playbook')[0]:
                yield [project.title, 'converged', 'not run: volant playbook failed', '-', '-', '-', '-']
                return


def run(projects: list[tuple[Project, Path]], out: Path) -> int:
    """Prints the table, each row as soon as it is known. Returns 0 if every apply finished."""
    print(HEADER, flush=True)
    code = 0
    for project, checkout in projects:
        try:
            for row in run_project(project, checkout, out / project.name):
                print(f'| {" | ".join(row)} |', flush=True)
                code |= row[2] != FINISHED
        except subprocess.CalledProcessError as error:
            lab.say(f'{project.name}: preparing the host failed with exit code {error.returncode}')
            code = 1
    lab.say(f'the plans and the output of apply are in {out}')
    return code
