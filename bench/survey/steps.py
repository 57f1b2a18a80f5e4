"""Reads the files in cases/, whose format README.md describes."""

import re
from dataclasses import dataclass, field
from pathlib import Path

METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE")


@dataclass
class Step:
    """A command or a request."""

    name: str  # the text with its note
    text: str
    timed: bool
    expected: int | None  # the exit code or status, unless it is that of a success
    keep: dict[str, str]  # variables, and the patterns that find their values in the output

    @property
    def is_request(self) -> bool:
        return self.text.startswith(METHODS)


@dataclass
class Case:
    """Steps that run in order. A case of one step can be repeated."""

    allowed: dict[str, int]  # for each dimension, the factor by which the work grows with it
    steps: list[Step] = field(default_factory=list)


def parse_step(line: str) -> Step:
    line, *kept = line.split(" -> ")
    keep = dict(item.split("=", 1) for item in kept)
    expected = keep.pop("code", None)
    name = line.removeprefix("prepare ")
    timed = line.startswith(("volant ", *METHODS))
    return Step(name, name.partition(" # ")[0], timed, int(expected) if expected else None, keep)


def read(suite: str) -> list[Case]:
    cases: list[Case] = []
    allowed: dict[str, int] = {}
    for line in (Path(__file__).parent / "cases" / f"{suite}.txt").read_text().splitlines():
        if not line or line.startswith("#"):
            continue
        if line.startswith("["):
            allowed = {name: 1 if flat else 10 for flat, name in re.findall(r"(=?)(\w+)", line)}
        elif line.startswith(" "):
            cases[-1].steps.append(parse_step(line.strip()))
        else:
            cases.append(Case(allowed, [parse_step(line)]))
    return cases
