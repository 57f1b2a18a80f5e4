"""Prints the Python modules that converged passes spend their time in, from the profiles in a directory of results."""
import collections
import json
import statistics
import sys
from pathlib import Path


def python_modules(project: Path) -> dict[str, tuple[int, float]]:
    """Returns the calls and seconds of each Python module, as medians of a project's converged passes."""
    passes = collections.defaultdict(list)
    for file in project.glob('volant.second*.profile.json'):
        for item in json.loads(file.read_text())['items']:
            if item['part'] == 'python_modules':
                passes[item['name']].append((item['calls'], item['seconds']))
    return {name: (statistics.median_low(calls for calls, _ in runs), statistics.median(seconds for _, seconds in runs))
            for name, runs in passes.items()}


def table(out: Path) -> list[str]:
    """Returns a Markdown table with a row for each module, the slowest first."""
    calls: dict[str, int] = collections.defaultdict(int)
    seconds: dict[str, float] = collections.defaultdict(float)
    projects = collections.defaultdict(list)
    for project in sorted(out.glob('*/')):
        for name, (count, time) in python_modules(project).items():
            calls[name] += count
            seconds[name] += time
            projects[name].append(project.name)
    rows = [f'| {name} | {calls[name]} | {seconds[name]:.2f} s | {", ".join(projects[name])} |'
            for name in sorted(seconds, key=lambda name: -seconds[name])]
    return ['| module | calls | time | projects |', '| --- | --- | --- | --- |', *rows]


if __name__ == '__main__':
    directory = Path(sys.argv[1] if len(sys.argv) > 1 else 'dist/bench-public')
    if not any(directory.glob('*/volant.second*.profile.json')):
        sys.exit(f'bench-public: {directory} has no profile of a converged pass: run bench/public.sh first')
    print('\n'.join(table(directory)))
