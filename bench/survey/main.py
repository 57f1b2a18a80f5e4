"""Runs the survey. survey.sh starts it in namespaces of its own, and README.md has its options."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import asdict
from pathlib import Path
from statistics import mean
from typing import Any

from bench.survey import features, table
from bench.survey.steps import Case, Step, read
from bench.survey.suites import CONFIG, SUITES, Suite
from bench.survey.workspace import Cost, StepError, Workspace, core_has

REPEATS = 3
REPEAT_BELOW = 0.05  # seconds of CPU time


def measure(w: Workspace, case: Case, with_core: bool) -> list[tuple[Step, Cost]]:
    """Runs a case. A quick request is repeated. The mean counts, since a cache would hide the first."""
    costs = []
    for step in case.steps:
        try:
            runs = [w.run(step, with_core)]
            if len(case.steps) == 1 and step.is_request and runs[0].cpu < REPEAT_BELOW:
                runs += [w.run(step, with_core) for _ in range(REPEATS - 1)]
        except StepError as error:
            raise StepError(f"{step.name}: {error}") from error
        if step.timed:
            costs.append((step, Cost(mean(c.wall for c in runs), mean(c.cpu for c in runs), max(c.memory for c in runs))))
    return costs


class Survey:
    def __init__(self, work: Path, before: dict[str, Any] | None) -> None:
        self.work = work
        self.programs = Path(os.environ["VOLANT_BIN"]).resolve()
        self.core = Path(os.environ["VOLANT_ANSIBLE_CORE"]).resolve()
        self.earlier = before["cases"] if before else {}
        self.rows: dict[str, table.Row] = {}
        self.failed = False
        self.openapi = ""

    def run_suite(self, suite: Suite) -> None:
        only = re.compile(os.environ.get("ONLY", ""))
        selected = [c for c in read(suite.name) if any(s.timed and only.search(f"{suite.name}: {s.name}") for s in c.steps)]
        for size in ("usual", *suite.usual):
            wanted = size == "usual" or re.search(os.environ.get("SIZES", ""), size)
            of_size = [c for c in selected if size == "usual" or size in c.allowed]
            if wanted and of_size:
                started = time.monotonic()
                self.run_size(suite, size, of_size)
                print(f"{suite.name}, {size}: {time.monotonic() - started:.0f} s", file=sys.stderr)
                self.save()

    def save(self) -> dict[str, Any]:
        version = subprocess.check_output([self.programs / "volant", "version"], text=True).splitlines()[0]
        sizes = {suite.name: suite.usual for suite in SUITES}
        results = {"version": version, "sizes": sizes, "cases": self.rows, "untimed": features.reasons()}
        out = Path(os.environ.get("OUT") or "dist/survey.json")
        out.parent.mkdir(parents=True, exist_ok=True)
        out.write_text(json.dumps(results, indent=1) + "\n")
        return results

    def report(self, problem: str) -> None:
        self.failed = True
        print(f"survey: {problem}", file=sys.stderr)

    def run_size(self, suite: Suite, size: str, selected: list[Case]) -> None:
        w = Workspace(self.work / f"{suite.name}-{size}", self.programs, self.core)
        try:
            w.write("ansible.cfg", CONFIG)
            suite.prepare(w, {name: number * 10 if name == size else number for name, number in suite.usual.items()})
            if w.server:
                self.openapi = w.request("GET /api/v2/openapi.json")[1]
            for case in selected:
                try:
                    self.run_case(w, suite, size, case)
                except StepError as error:
                    self.report(f"{suite.name}, {size}: {error}")
        except StepError as error:
            self.report(f"preparing {suite.name}, {size}: {error}")
        finally:
            w.close()
            shutil.rmtree(w.top)

    def run_case(self, w: Workspace, suite: Suite, size: str, case: Case) -> None:
        names = {step.name: f"{suite.name}: {step.name}" for step in case.steps if step.timed}
        for step, cost in measure(w, case, False):
            row = self.rows.setdefault(names[step.name], {"allowed": case.allowed, "volant": {}, "core": {}})
            row["volant"][size] = asdict(cost)
        comparable = size in suite.core and all(core_has(step) for step in case.steps if step.timed)
        if not comparable or os.environ.get("CORE") == "0":
            return

        stored = {name: self.earlier.get(name, {}).get("core", {}).get(size) for name in names.values()}
        if not all(stored.values()):
            stored = {names[step.name]: asdict(cost) for step, cost in measure(w, case, True)}
        for name, figures in stored.items():
            self.rows[name]["core"][size] = figures

    def check_features(self) -> None:
        if self.openapi:  # otherwise ONLY has left out the server
            known = features.commands(self.programs / "volant") | features.operations(self.openapi) | features.pages()
            steps = [step for suite in SUITES for case in read(suite.name) for step in case.steps]
            for problem in features.problems(known, steps):
                self.report(problem)


def main() -> int:
    before = json.loads(Path(os.environ["BEFORE"]).read_text()) if os.environ.get("BEFORE") else None
    with tempfile.TemporaryDirectory(prefix="survey") as work:
        survey = Survey(Path(work), before)
        for suite in SUITES:
            survey.run_suite(suite)
        survey.check_features()

    table.show(survey.save(), before)
    if not survey.rows:
        survey.report("no case was measured")
    return 1 if survey.failed else 0


if __name__ == "__main__":
    sys.exit(main())
