"""Compares the cases with the commands, routes and pages that the product has."""

import json
import re
import subprocess
from pathlib import Path

from bench.survey.steps import Step

HERE = Path(__file__).resolve().parent


def commands(volant: Path) -> set[str]:
    """Returns the commands and their actions, from the table behind the shell completion."""
    script = subprocess.check_output([volant, "completion", "fish"], text=True)
    names = re.findall(r"__fish_use_subcommand -f -a ([\w-]+)", script)
    actions = re.findall(r"__fish_seen_subcommand_from ([\w-]+)' -f -a (\w[\w-]*)", script)
    with_actions = {name for name, _ in actions}
    return {f"volant {name}" for name in names if name not in with_actions} | {f"volant {name} {action}" for name, action in actions}


def operations(openapi: str) -> set[str]:
    paths = json.loads(openapi)["paths"]
    return {f"{method.upper()} {path}" for path, methods in paths.items() for method in methods}


def pages() -> set[str]:
    server = HERE.parent.parent / "controller/server"
    files = [f for f in (*server.glob("*.go"), *server.glob("web/ui/*.go")) if not f.name.endswith("_test.go")]
    return {route for f in files for route in re.findall(r'\.Handle(?:Func)?\("([A-Z]+ /[^"]*)"', f.read_text())}


def feature_of(step: Step, features: set[str]) -> str | None:
    """Returns the most specific feature that a step uses."""
    def matches(feature: str) -> bool:
        pattern = re.sub(r"\{\w+\}", "[^/ ?]+", feature.replace("{$}", ""))
        end = "" if feature.endswith("/") else "([ ?]|$)"
        return re.match(pattern + end, step.text) is not None

    return min(filter(matches, features), key=lambda feature: feature.count("{"), default=None)


def reasons() -> dict[str, str]:
    """Returns the features that are not timed, each with its reason."""
    listed, reason = {}, ""
    for line in (HERE / "cases/untimed.txt").read_text().splitlines():
        if line.startswith(" "):
            listed[line.strip()] = reason
        else:
            reason = line
    return listed


def problems(features: set[str], steps: list[Step]) -> list[str]:
    timed = {feature_of(step, features) for step in steps if step.timed}
    listed = set(reasons())
    missing = [f"{name} has neither a case nor a reason in cases/untimed.txt" for name in sorted(features - timed - listed)]
    stale = [f"{name} is in cases/untimed.txt, but has a case or does not exist" for name in sorted(listed - (features - timed))]
    return missing + stale
