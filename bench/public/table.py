"""The results in a project's directory, and the table of them."""
import dataclasses
import difflib
import json
import re
import statistics
from pathlib import Path

PASSES = ('first', 'second')
HEADER = '''| project | pass | tasks | Volant | host programs | pipelining | speedup | Mitogen | speedup | target | statuses |
| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |'''
STATUS = re.compile(r'^(?:TASK|RUNNING HANDLER) \[.*\]|^(?:ok|changed|skipping|failed|fatal): \[[^]]*\]'
                    r'|^\.\.\.ignoring|^\S+ +: ok=.*', re.M)


@dataclasses.dataclass
class Run:
    """One pass of one side. Times are in seconds; cpu is the controller's, and load the machine's load average afterward."""

    code: int
    wall: float
    cpu: float
    load: float
    programs: float | None
    statuses: list[str]


def read_runs(directory: Path, side: str, which: str) -> list[Run]:
    """Returns the runs of a pass, or none if the side has not finished."""
    file = directory / f'{side}.json'
    return [Run(**run) for run in json.loads(file.read_text()).get(which, [])] if file.exists() else []


def wall(runs: list[Run]) -> float:
    return statistics.median(run.wall for run in runs)


def differences(directory: Path, which: str, side: str, expected: list[Run], actual: list[Run]) -> str:
    """Compares the statuses of a side with those of pipelining, and returns the file that lists the differences, if any."""
    file = directory / f'{side}.{which}.diff'
    file.unlink(missing_ok=True)
    if not expected or not actual or expected[0].statuses == actual[0].statuses:
        return ''
    file.write_text('\n'.join(difflib.unified_diff(expected[0].statuses, actual[0].statuses, 'pipelining', side, lineterm='')) + '\n')
    return file.name


def cells(runs: list[Run], volant: list[Run]) -> list[str]:
    """Returns the time of a side of ansible-core, and Volant's speedup over it."""
    if not runs or runs[0].code:
        return ['failed' if runs else 'not run', '-']
    return [f'{wall(runs):.1f} s', f'{wall(runs) / wall(volant):.1f}' if volant else '-']


def target(which: str, volant: list[Run], programs: float | None, pipelining: list[Run]) -> str:
    """A first pass may take 10% longer than the host's programs; a second pass 20%, or a hundredth of pipelining's time."""
    if which == 'second' and pipelining and wall(pipelining) >= 100 * wall(volant):
        return 'met: 100 times'
    if not programs:
        return 'missed' if programs == 0 and (pipelining or which == 'first') else 'unknown'
    over = wall(volant) / programs - 1
    verdict = 'met' if over <= (0.1 if which == 'first' else 0.2) else 'missed' if pipelining or which == 'first' else 'unknown'
    return f'{verdict}: programs {over:+.0%}'


def row(title: str, directory: Path, which: str) -> tuple[str, bool]:
    """Returns a row, and whether Volant and pipelining succeeded with equal statuses as far as they have run."""
    volant, pipelining, mitogen = (read_runs(directory, side, which) for side in ('volant', 'pipelining', 'mitogen'))
    failed = [side for side, runs in (('Volant', volant), ('pipelining', pipelining)) if any(run.code for run in runs)]
    diff = differences(directory, which, 'volant', pipelining, volant)
    statuses = 'equal' if volant and pipelining else 'not compared'
    if failed or diff:
        statuses = f'{" and ".join(failed)} failed' if failed else f'differ: {diff}'
    tasks = sum(line.startswith(('TASK', 'RUNNING')) for run in (pipelining or volant or mitogen)[:1] for line in run.statuses)
    own = ['failed' if volant else 'not run', '-']
    met = '-'
    if 'Volant' in failed:
        volant = []
    if volant:
        measured = [run.programs for run in volant if run.programs is not None]
        programs = statistics.median(measured) if measured else None
        own = [f'{wall(volant):.2f} s', '-' if programs is None else f'{programs:.2f} s']
        met = '-' if failed or diff else target(which, volant, programs, pipelining)
    other = cells(mitogen, volant)
    if differences(directory, which, 'mitogen', pipelining, mitogen) and not mitogen[0].code:
        other[0] += ' (statuses differ)'
    line = ' | '.join([title, which, str(tasks), *own, *cells(pipelining, volant), *other, met, statuses])
    return f'| {line} |', not failed and not diff
