"""Times converged runs of the four public roles on one virtual machine, booted with and without SELinux.

`make bench-selinux` runs it. RUNS (15) is the number of timed runs. The exit status is 1 if the ratio is over the budget.
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
RUNS = int(os.environ.get("RUNS") or "15")
WARM_UP = 5
BUDGET = 1.25
PACKAGES = "fail2ban,unattended-upgrades,nginx,git,python3-pip"  # the roles install these, which takes long under emulation


def run(program: str, *args: str) -> subprocess.CompletedProcess[str]:
    """Run a program of bin/, and exit if it fails."""
    done = subprocess.run([ROOT / "bin" / program, *args], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{program} {' '.join(args)}: exit status {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done


def measure(mode: str, *options: str) -> float:
    """Boot the machine, print a row of the table and return the median in seconds."""
    run("volant-lab", "systemd", "up", "--vm", "--hosts=0", f"--vm-packages={PACKAGES}", *options)
    if (found := run("volant-lab", "exec", "vm", "getenforce").stdout.strip()) != mode:
        sys.exit(f"expected SELinux to be {mode}, got {found}")
    playbook = ["playbook", "-i", os.environ["VOLANT_LAB_DIR"] + "/inventory.ini", str(ROOT / "bench/roles.yml")]
    for _ in range(WARM_UP):
        run("volant", *playbook)
    seconds = []
    for _ in range(RUNS):
        start = time.perf_counter()
        output = run("volant", *playbook).stdout
        seconds.append(time.perf_counter() - start)
        if " changed=0 " not in output:
            sys.exit(f"expected a converged run:\n{output}")
    profile = run("volant", *playbook, "--profile=json").stderr
    tasks = json.loads(profile[profile.index('{"total"') :].splitlines()[0])["tasks"]
    python = sum(count for task in tasks for way, count in task["ways"].items() if way.startswith("python"))
    median = statistics.median(seconds)
    print(f"| {mode} | {median:.3f} s | {min(seconds):.3f} s | {max(seconds):.3f} s | {python} |", flush=True)
    run("volant-lab", "down", "--keep")
    return median


def main() -> int:
    """Print the table and the ratio."""
    with tempfile.TemporaryDirectory(prefix="volant-bench-selinux.") as work:
        os.environ.update(VOLANT_LAB_DIR=f"{work}/lab", VOLANT_STATE_DIR=f"{work}/state", ANSIBLE_NOCOLOR="1", ANSIBLE_TIMEOUT="120")
        print("| SELinux | median | fastest | slowest | sub-tasks in Python |\n| --- | --- | --- | --- | --- |", flush=True)
        try:
            # In this order: files written without SELinux have no labels.
            ratio = measure("Enforcing") / measure("Disabled", "--no-selinux")
        finally:
            run("volant-lab", "down")
    print(f"\nWith SELinux a run takes {ratio:.2f} times as long; the budget is {BUDGET}.")
    return int(ratio > BUDGET)


if __name__ == "__main__":
    sys.exit(main())
