"""Times converged runs of the four public roles on two equal virtual machines, one with SELinux and one without.

`make bench NAME=selinux` runs it. RUNS (51) is the number of timed runs of each. The exit status is 1 if the ratio is over the budget.
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
RUNS = int(os.environ.get("RUNS") or "51")
WARM_UP = 5
BUDGET = 1.25
MODES = {"Enforcing": [], "Disabled": ["--no-selinux"]}
PACKAGES = "fail2ban,unattended-upgrades,nginx,git,python3-pip"  # the roles install these, which takes long under emulation


def run(program: str, *args: str) -> subprocess.CompletedProcess[str]:
    """Run a program of bin/, and exit if it fails."""
    done = subprocess.run([ROOT / "bin" / program, *args], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{program} {' '.join(args)}: exit status {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done


def play(lab: str, *options: str) -> subprocess.CompletedProcess[str]:
    """Run the roles on the lab's machine."""
    return run("volant", "playbook", "-i", f"{lab}/inventory.ini", str(ROOT / "bench/roles.yml"), *options)


def prepare(mode: str, lab: str) -> None:
    """Boot a machine and converge it."""
    run("volant-lab", "systemd", "up", "--dir", lab, "--vm", "--hosts=0", f"--vm-packages={PACKAGES}", *MODES[mode])
    if (found := run("volant-lab", "exec", "--dir", lab, "vm", "getenforce").stdout.strip()) != mode:
        sys.exit(f"expected SELinux to be {mode}, got {found}")
    for _ in range(WARM_UP):
        play(lab)


def timed(lab: str) -> float:
    """Return the seconds that one converged run takes."""
    start = time.perf_counter()
    output = play(lab).stdout
    seconds = time.perf_counter() - start
    if " changed=0 " not in output:
        sys.exit(f"expected a converged run:\n{output}")
    return seconds


def in_python(lab: str) -> int:
    """Return the number of sub-tasks that a run gives to Python."""
    profile = play(lab, "--profile=json").stderr
    tasks = json.loads(profile[profile.index('{"total"') :].splitlines()[0])["tasks"]
    return sum(count for task in tasks for way, count in task["ways"].items() if way.startswith("python"))


def main() -> int:
    """Print the table and the ratio."""
    with tempfile.TemporaryDirectory(prefix="volant-bench-selinux.") as work:
        os.environ.update(VOLANT_STATE_DIR=f"{work}/state", ANSIBLE_NOCOLOR="1", ANSIBLE_TIMEOUT="120")
        labs = [f"{work}/{mode}" for mode in MODES]
        try:
            with ThreadPoolExecutor() as pool:
                list(pool.map(prepare, MODES, labs))
            # In turns, because the speed of emulation drifts by more than the budget.
            times = list(zip(*([timed(lab) for lab in labs] for _ in range(RUNS)), strict=True))
            print("| SELinux | median | fastest | slowest | sub-tasks in Python |\n| --- | --- | --- | --- | --- |")
            for mode, lab, seconds in zip(MODES, labs, times, strict=True):
                print(f"| {mode} | {statistics.median(seconds):.3f} s | {min(seconds):.3f} s | {max(seconds):.3f} s | {in_python(lab)} |")
        finally:
            for lab in labs:
                subprocess.run([ROOT / "bin/volant-lab", "down", "--dir", lab], check=False)
    ratio = statistics.median(times[0]) / statistics.median(times[1])
    print(f"\nWith SELinux a run takes {ratio:.3f} times as long; the budget is {BUDGET}.")
    return int(ratio > BUDGET)


if __name__ == "__main__":
    sys.exit(main())
