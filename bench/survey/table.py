"""table.py AFTER.json [BEFORE.json] prints saved results as a Markdown table, the worst gap first."""

import json
import sys
from pathlib import Path
from typing import Any

Row = dict[str, Any]

FLOOR = 0.005  # seconds of CPU time, below which differences are noise


def growth(row: Row) -> dict[str, float]:
    """Returns the factor by which the CPU time grows with each dimension."""
    usual = max(row["volant"]["usual"]["cpu"], FLOOR)
    return {size: max(cost["cpu"], FLOOR) / usual for size, cost in row["volant"].items() if size != "usual"}


def core_ratio(row: Row) -> float:
    """Returns the largest ratio of the wall time to ansible-core's, or 0."""
    ratios: list[float] = [row["volant"][size]["wall"] / cost["wall"] for size, cost in row["core"].items() if size in row["volant"]]
    return max(ratios, default=0)


def gap(row: Row) -> float:
    """Returns how many times a case is slower than ansible-core, or grows faster than its work."""
    excess: list[float] = [factor / row["allowed"][size] for size, factor in growth(row).items()]
    return max([core_ratio(row), *excess])


def milliseconds(seconds: float) -> str:
    return f"{seconds * 1000:,.{1 if seconds < 0.01 else 0}f}"


def cells(row: Row) -> list[str]:
    usual = row["volant"]["usual"]
    factors = ", ".join(f"{'=' if row['allowed'][size] == 1 else ''}{size} {factor:.1f}" for size, factor in growth(row).items())
    return [
        f"{gap(row):.2f}", milliseconds(usual["wall"]), milliseconds(usual["cpu"]), f"{usual['memory']:.0f}",
        milliseconds(max(cost["cpu"] for cost in row["volant"].values())), f"{max(cost['memory'] for cost in row['volant'].values()):.0f}",
        factors, f"{core_ratio(row):.2f}" if row["core"] else "",
    ]


def complete(results: dict[str, Any]) -> dict[str, Row]:
    return {name: row for name, row in results["cases"].items() if "usual" in row["volant"]}


def show(after: dict[str, Any], before: dict[str, Any] | None) -> None:
    earlier = complete(before) if before else {}
    for suite, size in after["sizes"].items():
        print(f"- {suite}: " + ", ".join(f"{name} {number:,}" for name, number in size.items()))
    print("\nTimes are in ms and memory is in MB, at these sizes. The largest values are those of any size.")
    print("Growth is the CPU time at ten times one dimension, as a factor; with = the work does not grow.")
    print("ansible-core runs at every size of project, and only on the usual hosts of lab.")
    print(f"Versions: {before['version'] + ' → ' if before else ''}{after['version']}.\n")

    headings = ["case", "gap", "wall", "CPU", "memory", "largest CPU", "largest memory", "growth", "wall / ansible-core"]
    print("| " + " | ".join(headings) + " |\n|" + "---|" * len(headings))
    rows = complete(after)
    for name in sorted(rows, key=lambda name: -max(gap(rows[name]), gap(earlier.get(name, rows[name])))):
        values = cells(rows[name])
        if name in earlier:
            values = [f"{old} → {new}" if old else new for old, new in zip(cells(earlier[name]), values, strict=True)]
        print(f"| `{name}` | " + " | ".join(values) + " |")


if __name__ == "__main__":
    saved = [json.loads(Path(name).read_text()) for name in sys.argv[1:]]
    show(saved[0], saved[1] if len(saved) > 1 else None)
