"""Runs the benchmark of public projects. Start it with bench/public.sh; README.md describes the variables."""
import dataclasses
import importlib.metadata
import json
import os
import resource
import signal
import subprocess
import sys
import time
from pathlib import Path

from bench.public import compare, lab, locks, plans, table
from bench.public.lab import PASS_LIMIT, say
from bench.public.project import CORE, Project, UsageError, load_projects

SIDES = ('volant', 'pipelining', 'mitogen')


def selected(variable: str, known: list[str]) -> list[str]:
    """Returns the names that a variable lists, in the order of known, or all if it is not set."""
    names = os.environ.get(variable, ','.join(known)).replace('ansible-core', 'pipelining').replace(',', ' ').split()
    if not names or not set(names) <= set(known):
        raise UsageError(f'{variable} takes one or more of {", ".join(known)}, not "{os.environ[variable]}"')
    return [name for name in known if name in names]


def checkouts(projects: dict[str, Project]) -> dict[str, Path]:
    """Returns the checkout of each selected project."""
    found = {}
    for name in selected('ONLY', list(projects)):
        project = projects[name]
        if path := os.environ.get(project.variable) or (os.environ.get('CHECKOUTS') and f'{os.environ["CHECKOUTS"]}/{name}'):
            found[name] = Path(path).resolve()
            project.check(found[name])
        elif 'ONLY' in os.environ:
            raise UsageError(f'{name} has no checkout: set CHECKOUTS or {project.variable}')
    if not found:
        raise UsageError(f'set CHECKOUTS, or some of {", ".join(p.variable for p in projects.values())}; see bench/public/README.md')
    return found


def program_seconds(errors: str, file: Path) -> float | None:
    """Saves the profile that ends Volant's standard error, and returns the time of the host's programs."""
    try:
        profile, _ = json.JSONDecoder().raw_decode(errors[('\n' + errors).rindex('\n{'):])
    except ValueError:
        return None
    file.write_text(json.dumps(profile, indent=1))
    seconds: float | None = profile.get('breakdown', {}).get('programs')
    return seconds


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_pass(work: Path, side: str, stem: Path, limit: float = PASS_LIMIT) -> table.Run:
    """Runs the playbook once, with its output in stem.out and stem.err."""
    out, err = Path(f'{stem}.out'), Path(f'{stem}.err')
    argv = ['timeout', '-k', '10', str(limit), str(work / side), *(['--profile=json'] if side == 'volant' else [])]
    with out.open('w') as stdout, err.open('w') as stderr:
        cpu, start = cpu_seconds(), time.monotonic()
        code = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr).returncode
        wall, cpu = time.monotonic() - start, cpu_seconds() - cpu
    say(f'{stem.parent.name}: {stem.name}: exit code {code}, {wall:.2f} s, controller CPU {cpu:.2f} s')
    programs = program_seconds(err.read_text(errors='replace'), Path(f'{stem}.profile.json')) if side == 'volant' else None
    text = out.read_text(errors='replace').replace(str(work), '')  # A role that is named by its path has it in each task's name.
    return table.Run(code, wall, cpu, os.getloadavg()[0], programs, table.STATUS.findall(text))


def run_side(project: Project, checkout: Path, side: str, out: Path, repeats: int, retry: bool = True) -> None:
    """Runs both passes on a new host and writes out/SIDE.json."""
    out.mkdir(parents=True, exist_ok=True)
    for file in out.glob(f'{side}.*'):
        file.unlink()
    hold = os.environ.get('HOLD') == '1'
    with lab.prepared(project, checkout) as work:
        start = time.time()
        first = run_pass(work, side, out / f'{side}.first')
        if hold or first.code or not retry or not lab.downloaded(work, start):
            second = [run_pass(work, side, out / f'{side}.second') if not first.code else first]
            for number in range(2, repeats + 1 if side == 'volant' and not second[0].code else 0):
                run = run_pass(work, side, out / f'{side}.second-{number}')
                if run.code or run.statuses == second[0].statuses:
                    second.append(run)
                else:
                    say(f'{project.name}: repetition {number} is left out of the median: its statuses are not those of the second pass')
            results = {'first': [dataclasses.asdict(first)], 'second': [dataclasses.asdict(run) for run in second]}
            (out / f'{side}.json').write_text(json.dumps(results))
            if hold:
                say(f'holding the host: {work}/{side} runs another pass; end process {os.getpid()} to remove it')
                signal.pause()
            return
    say(f'{project.name}: the first pass downloaded packages; starting again with a warm cache')
    run_side(project, checkout, side, out, repeats, retry=False)


def run_converged(project: Project, checkout: Path, out: Path, repeats: int, with_mitogen: bool) -> None:
    """Converges one host with Volant, runs a pass of every side on it, and writes out/SIDE.json."""
    out.mkdir(parents=True, exist_ok=True)
    for side in SIDES:
        (out / f'{side}.json').unlink(missing_ok=True)
    with lab.prepared(project, checkout) as work:
        for number in 1, 2:  # DebOps still changes in its second pass.
            if code := run_pass(work, 'volant', out / f'converge-{number}').code:
                raise subprocess.CalledProcessError(code, 'volant')
        volant = [run_pass(work, 'volant', out / f'volant.second-{number + 1}') for number in range(repeats)]
        pipelining = run_pass(work, 'pipelining', out / 'pipelining.second')
        passes = {'volant': volant, 'pipelining': [pipelining]}
        if with_mitogen:
            passes['mitogen'] = [run_pass(work, 'mitogen', out / 'mitogen.second', limit=2 * pipelining.wall)]
    for side, runs in passes.items():
        (out / f'{side}.json').write_text(json.dumps({'second': [dataclasses.asdict(run) for run in runs]}))


def main() -> int:
    for number in lab.SIGNALS:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    core = importlib.metadata.version('ansible-core')
    if CORE and not core.startswith(f'{CORE}.'):
        raise UsageError(f'CORE is {CORE}, but {lab.DEPS} has ansible-core {core}')
    projects = load_projects()
    found, sides, repeats = checkouts(projects), selected('SIDES', [*SIDES, 'none']), os.environ.get('RUNS', '5')
    if not repeats.isdecimal() or int(repeats) < 1:
        raise UsageError(f'RUNS takes a positive number, not "{repeats}"')
    out = Path(os.environ.get('OUT') or lab.ROOT / 'dist/bench-public').resolve()
    for switch in 'HOLD', 'PLANS', 'COMPARE', 'LOCK', 'CONVERGED':
        if os.environ.get(switch, '') not in ('', '0', '1'):
            raise UsageError(f'{switch} takes 0 or 1, not "{os.environ[switch]}"')
    try:
        out.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise UsageError(f'OUT: cannot create the directory {out}: {error.strerror}') from error
    if sides != ['none'] and not (lab.BIN / 'volant-lab').exists():
        raise UsageError(f'{lab.BIN} has no volant-lab: run make native, or set VOLANT_BIN')
    if os.environ.get('PLANS') == '1':
        return plans.run([(projects[name], checkout) for name, checkout in found.items()], out)
    if os.environ.get('COMPARE') == '1':
        return compare.run([(projects[name], checkout) for name, checkout in found.items()], out)
    if os.environ.get('LOCK') == '1':
        return locks.run([(projects[name], checkout) for name, checkout in found.items()], out)
    converged = os.environ.get('CONVERGED') == '1'
    with_mitogen = 'mitogen' in sides
    if converged and sides != ['none']:
        if not {'volant', 'pipelining'} <= set(sides):
            raise UsageError('with CONVERGED=1, SIDES must be none, or include volant and pipelining')
        sides = ['all sides']
    lines, code = [table.HEADER], 0
    for name, checkout in found.items():
        for side in (side for side in sides if side != 'none'):
            try:
                if converged:
                    run_converged(projects[name], checkout, out / name, int(repeats), with_mitogen)
                else:
                    run_side(projects[name], checkout, side, out / name, int(repeats))
            except subprocess.CalledProcessError as error:
                say(f'{name}: preparing the host for {side} failed with exit code {error.returncode}')
                code = 1
        for which in ['second'] if converged else table.PASSES:
            line, good = table.row(projects[name].title, out / name, which)
            lines.append(line)
            code |= not good
    print('\n'.join(lines))
    say(f'the output of each pass is in {out}')
    return code


if __name__ == '__main__':
    try:
        sys.exit(main())
    except UsageError as problem:
        say(str(problem))
        sys.exit(2)
