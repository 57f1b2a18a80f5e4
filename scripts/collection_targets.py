"""Run the integration targets of collections with Volant, and those that fail also with ansible-core.

Each target runs in a throw-away overlay of this system without a network, which requires root. collection_selection.py
selects the targets. Results are kept for each build of Volant, so an interrupted run continues.
Exit status: 0 on success; 1 if Volant fails where ansible-core does not; 2 for a usage error.
"""

from __future__ import annotations

import argparse
import fnmatch
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, replace
from pathlib import Path

import collection_selection as selection
import conformance

# conformance.py has no type annotations.
aliases_in: Callable[[Path], list[str]] = conformance.read_aliases
layer: Callable[[Path, str], str] = conformance.layer
overlay: Callable[[str, str, str, str], str] = conformance.overlay
sh: Callable[..., None] = conformance.sh

PACKAGES = "acl git gnupg iproute2 locales openssh-client openssh-server openssl python3-apt python3-cryptography python3-lxml rsync sudo"
WORK = Path("/srv/collection-targets")  # in the throw-away system


@dataclass(frozen=True)
class Job:
    """One run of one target."""

    collection: str
    target: str
    checkouts: Mapping[str, str]  # by collection
    cache: str
    layer: str
    shims: str  # empty: ansible-core runs


def enter(job: Job, base: str) -> None:
    """Makes a throw-away system the root of this process, which is in new namespaces. The kernel's settings are read-only there."""
    root = overlay(base, "", "", job.layer)
    sh("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", root + "/dev")
    sh("cp", "-a", *(f"/dev/{name}" for name in "null zero full random urandom tty fd stdin stdout stderr".split()), root + "/dev")
    sh("mount", "--mkdir", "-t", "tmpfs", "tmpfs", root + "/dev/shm")
    sh("mount", "--mkdir", "-t", "devpts", "-o", "newinstance,ptmxmode=666", "devpts", root + "/dev/pts")
    os.symlink("pts/ptmx", root + "/dev/ptmx")
    sh("mount", "-t", "sysfs", "-o", "ro", "sysfs", root + "/sys")
    sh("mount", "--bind", "-o", "ro", root + "/proc/sys", root + "/proc/sys")
    for name, checkout in job.checkouts.items():
        upper, work = tempfile.mkdtemp(dir=base), tempfile.mkdtemp(dir=base)
        os.chmod(upper, 0o755)
        point = f"{root}{WORK}/ansible_collections/{name.replace('.', '/')}"
        sh("mount", "--mkdir", "-t", "overlay", "-o", f"lowerdir={checkout},upperdir={upper},workdir={work}", "overlay", point)
    sh("ip", "link", "set", "lo", "up")
    os.chroot(root)
    os.chdir("/")
    for path in ("/root/.ssh", "/root/.ansible", "/root/.gitconfig", "/root/.gnupg", "/root/.config"):  # the user's own settings
        sh("rm", "-rf", path)
    os.mkdir("/root/.gnupg", 0o700)


def run_inside(job: Job) -> int:
    """Runs a target as ansible-test does, and returns its exit status."""
    tests = WORK / "ansible_collections" / job.collection.replace(".", "/") / "tests"
    copy = tests / "output/.tmp/integration" / job.target / "tests"  # inside the collection, which makes it the default one
    integration, output, venv = copy / "integration", WORK / "output", Path(job.cache, "venv")
    targets = integration / "targets"
    aliases = aliases_in(tests / "integration/targets" / job.target / "aliases")
    for source in (tests / "integration/targets").iterdir():
        if source.name == job.target or source.name.startswith(("setup_", "prepare_")) or f"needs/target/{source.name}" in aliases:
            shutil.copytree(source, targets / source.name, symlinks=True)
    if (tests / "utils").is_dir():
        shutil.copytree(tests / "utils", copy / "utils", symlinks=True)
    output.mkdir()
    (WORK / "bin").mkdir()
    shutil.copy(next(venv.glob("lib/*/site-packages/ansible_test/_util/target/injector/virtualenv.sh")), WORK / "bin")
    python, inventory, config = venv / "bin/python", integration / "inventory", integration / "integration.cfg"
    config.touch()
    inventory.write_text(f"[testgroup]\ntesthost ansible_connection=local ansible_pipelining=yes ansible_python_interpreter={python}\n")
    env = {
        "PATH": ":".join(filter(None, [f"{WORK}/bin", job.shims, f"{venv}/bin", "/usr/sbin:/usr/bin:/sbin:/bin"])),
        "HOME": "/root",
        "LC_ALL": "C.UTF-8",
        "PIP_NO_INDEX": "1",
        "PIP_FIND_LINKS": f"{job.cache}/wheels",
        "OUTPUT_DIR": str(output),
        "INVENTORY_PATH": str(inventory),
        "ANSIBLE_COLLECTIONS_PATH": str(WORK),
        "ANSIBLE_CONFIG": str(config),
        "ANSIBLE_DEPRECATION_WARNINGS": "false",
        "ANSIBLE_FORCE_HANDLERS": "true",
        "ANSIBLE_HOST_PATTERN_MISMATCH": "error",
        "ANSIBLE_INVENTORY": "/dev/null",
        "ANSIBLE_TEST_PYTHON_INTERPRETER": str(python),
        "ANSIBLE_TEST_PYTHON_VERSION": f"{sys.version_info.major}.{sys.version_info.minor}",
        "VOLANT_ANSIBLE_CORE": str(venv),
    }
    if (targets / job.target / "runme.sh").exists():
        return subprocess.call(["./runme.sh"], cwd=targets / job.target, env=env)
    play = {"hosts": "testhost", "gather_facts": "gather_facts/no" not in aliases, "vars": {"output_dir": str(output)}}
    (integration / "run.yml").write_text(json.dumps([play | {"roles": [job.target]}]))
    env["ANSIBLE_ROLES_PATH"] = str(targets)
    return subprocess.call(["ansible-playbook", "run.yml", "-i", "inventory"], cwd=integration, env=env)


def failure(log: str) -> str:
    """Returns the name of the last task that failed and was not ignored, or an empty string."""
    tasks = re.findall(r"^(?:TASK|RUNNING HANDLER) \[(.*)\] \*+\n((?s:.*?))(?=^(?:TASK|RUNNING HANDLER|PLAY) |\Z)", log, re.MULTILINE)
    failed = [name for name, text in tasks if re.search(r"^(fatal|failed): ", text, re.MULTILINE) and "...ignoring" not in text]
    return str(failed[-1]) if failed else ""


def attempt(job: Job, timeout: float) -> str | None:
    """Runs a target in a throw-away system. Returns None if it passed, and otherwise where it failed."""
    log = Path(job.cache, "logs", f"{job.collection}.{job.target}.{'volant' if job.shims else 'core'}.log")
    unshare = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child"]
    with tempfile.TemporaryDirectory() as base, log.open("wb") as out:
        command = [*unshare, sys.executable, "-B", os.path.abspath(__file__), "--inside", json.dumps(asdict(job)), base]
        try:
            code = subprocess.call(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, timeout=timeout)
        except subprocess.TimeoutExpired:
            return f"timed out, see {log.name}"
    # Without a failed task, two failures are never equal: nothing shows that they have one cause.
    return None if code == 0 else failure(log.read_text(errors="replace")) or f"exit status {code}, see {log.name}"


def compare(job: Job, timeout: float) -> tuple[str, str]:
    """Returns the outcome of a target and its reason."""
    ours, listed = attempt(job, timeout), selection.DIFFERENT.get(f"{job.collection}.{job.target}")
    if ours is None:
        return ("failed", "passes, so remove it from DIFFERENT") if listed else ("passed", "")
    if listed and listed[0] == ours:
        return "different on purpose", listed[1]
    theirs = attempt(replace(job, shims=""), timeout)
    if ours == theirs:
        return "failed in both", ours
    return "failed", f"Volant: {ours}; ansible-core: {theirs or 'passed'}"


def collection_of(checkout: Path) -> str:
    """Returns the name of the collection in a checkout."""
    fields = dict(re.findall(r"^(namespace|name): *['\"]?(\w+)", (checkout / "galaxy.yml").read_text(), re.MULTILINE))
    return f"{fields['namespace']}.{fields['name']}"


def prepare(volant: Path, checkouts: Mapping[str, str], cache: Path) -> Path:
    """Returns the directory for this build and these checkouts. It has a copy of the build, its shims and the results."""
    digest = hashlib.sha256(volant.read_bytes())
    for script in (__file__, selection.__file__):
        digest.update(Path(script).read_bytes())
    for checkout in sorted(checkouts.values()):
        for path in sorted(Path(checkout).rglob("*")):
            if path.is_file() and ".git" not in path.parts:
                digest.update(path.read_bytes())
    state = cache / "runs" / digest.hexdigest()[:12]
    if not (state / "results").exists():
        (state / "shims").mkdir(parents=True, exist_ok=True)
        subprocess.run([shutil.copy(volant, state / "volant"), "shims", state / "shims"], check=True, stdout=subprocess.DEVNULL)
        (state / "results").mkdir()
    return state


def main() -> int:
    if len(sys.argv) == 4 and sys.argv[1] == "--inside":
        job = Job(**json.loads(sys.argv[2]))
        enter(job, sys.argv[3])
        return run_inside(job)
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cache", type=Path, required=True, help="the directory with venv and wheels; logs and results go there")
    parser.add_argument("--volant", type=Path, required=True, help="the program")
    parser.add_argument("--timeout", type=float, default=1800, help="seconds for each run of a target")
    parser.add_argument("--targets", default="", help="names or patterns; these run even if they have a result")
    parser.add_argument("checkout", type=Path, nargs="*", help="checkouts of " + ", ".join(selection.TESTED) + " and what they need")
    options = parser.parse_args()
    try:
        checkouts = {collection_of(path): str(path.resolve()) for path in options.checkout}
    except (OSError, KeyError) as e:
        parser.error(f"not a checkout of a collection: {e}")
    if missing := [name for name in selection.TESTED if name not in checkouts]:
        parser.error("missing checkouts: " + ", ".join(missing))
    if os.geteuid() != 0:
        parser.error("the throw-away systems require root")
    cache = options.cache.resolve()
    (cache / "logs").mkdir(exist_ok=True)
    if not (packages := layer(cache, PACKAGES)):
        return 1
    state = prepare(options.volant, checkouts, cache)
    counts: dict[str, Counter[str]] = defaultdict(Counter)
    for collection in selection.TESTED:
        for path in sorted(Path(checkouts[collection], "tests/integration/targets").glob("*/")):
            name, aliases = f"{collection}.{path.name}", aliases_in(path / "aliases")
            named = any(fnmatch.filter([name, path.name], pattern) for pattern in options.targets.split())
            if not selection.is_test(path.name, aliases) or options.targets and not named:
                continue
            result = state / "results" / name
            if reason := selection.left_out(path.name, aliases):
                outcome = "left out"
            elif result.exists() and not named and (kept := json.loads(result.read_text()))[0] != "failed":
                outcome, reason = kept
            else:
                job = Job(collection, path.name, checkouts, str(cache), packages, str(state / "shims"))
                outcome, reason = compare(job, options.timeout)
                result.write_text(json.dumps([outcome, reason]))
            counts[collection][outcome] += 1
            print(f"{name:<56} {outcome:<15} {reason}".rstrip(), flush=True)
    if not counts:
        parser.error("no target matches")
    for collection, count in counts.items():
        print(f"{collection}: " + ", ".join(f"{n} {outcome}" for outcome, n in count.most_common()))
    print(f"The logs are in {cache}/logs.")
    return 1 if any(count["failed"] for count in counts.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
