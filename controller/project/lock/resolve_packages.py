"""Resolves Python packages with pip, and prints progress and then the entries of the lock as one line of JSON.

pip resolves for the running interpreter. The packages that other supported interpreters and systems
need in addition are looked up one by one, and get a marker.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import json
import os
import platform
import re
import subprocess
import sys
import tempfile
from typing import Any
from urllib.parse import urlsplit
from urllib.request import url2pathname

from pip._internal.commands import create_command
from pip._vendor.packaging.requirements import InvalidRequirement, Requirement
from pip._vendor.packaging.specifiers import InvalidSpecifier, SpecifierSet
from pip._vendor.packaging.utils import canonicalize_name

Report = dict[str, Any]  # the items of pip's installation report, by package
Target = tuple[str, str, str]  # the values of VARIABLES
VARIABLES = ("python_version", "sys_platform", "platform_machine")
NATIVE = (sys.platform, platform.machine())
SYSTEMS = sorted({("linux", "x86_64"), ("linux", "aarch64"), ("darwin", "x86_64"), ("darwin", "arm64"), NATIVE})
UNUSED_WHEEL = re.compile(r"-(win|ios_|android_|pyodide|pyemscripten|pp3|graalpy|cp3\d-cp)[^-]*(-[^-]+){0,2}\.whl$")
COLLECTING = re.compile(r"^Collecting ([\w.-]+)", re.MULTILINE)
RUNNING = "{}.{}".format(*sys.version_info)
PIP = "import sys, runpy; sys.path[:] = filter(None, sys.path); runpy.run_module('pip', run_name='__main__')"
GONE: set[str] = set()  # installed packages whose version the index lacks
UNBUILDABLE: set[str] = set()  # and those whose version cannot be built


class ResolutionError(Exception):
    """pip found no solution."""


def write(lines: list[str]) -> str:
    with tempfile.NamedTemporaryFile("w", suffix=".txt", encoding="utf-8", delete=False) as file:
        file.write("\n".join(lines))
    return file.name


def run_pip(command: list[str]) -> subprocess.CompletedProcess[str]:
    """Runs pip, and passes on the names of the packages that it looks up."""
    lines = []
    environment = dict(os.environ, PIP_QUIET="0", PYTHONUNBUFFERED="1")
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as errors:
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors, text=True, errors="replace", env=environment) as pip:
            for line in pip.stdout or []:
                lines.append(line)
                if collecting := COLLECTING.match(line):
                    print(collecting[0], flush=True)
        errors.seek(0)
        return subprocess.CompletedProcess(command, pip.returncode, "".join(lines), errors.read())


def resolve(wanted: dict[str, list[str]], pins: dict[str, Any], *options: str) -> Report:
    """Runs pip with the pins as constraints, and gives up those that it reports as conflicting."""
    pins = dict(pins)
    while True:
        report = write([])
        constraints = wanted["constraints"] + [f"{name}=={pin['Version']}" for name, pin in pins.items()]
        command = [sys.executable, "-c", PIP, "install", "--dry-run", "--ignore-installed", "--report", report, *options]
        command += ["-r", write(wanted["options"] + wanted["requirements"]), "-c", write(constraints)]
        pip = run_pip(command)
        if pip.returncode == 0:
            with open(report, encoding="utf-8") as file:
                return {canonicalize_name(item["metadata"]["name"]): item for item in json.load(file)["install"]}
        if "no such option: --" in pip.stderr:
            raise ResolutionError("volant lock needs pip 22.2 or later")
        if "subprocess-exited-with-error" in pip.stderr and (collected := COLLECTING.findall(pip.stdout)):
            failed = canonicalize_name(collected[-1])
            if failed not in pins or "Hashes" in pins[failed]:
                raise ResolutionError(f"{pip.stderr}\npip failed at the package {failed}")
            UNBUILDABLE.add(failed)
            del pins[failed]
            continue
        named = re.findall(r"\(constraint\) ([\w.-]+)==", pip.stdout)
        named += re.findall(r"Package '([\w.-]+)' requires a different Python", pip.stderr)
        causes = "".join(re.findall(r"The conflict is caused by:.*?\n\n", pip.stdout, re.DOTALL))
        blamed = {canonicalize_name(name) for name in named}
        dependents = {canonicalize_name(name) for name in re.findall(r"([\w.-]+)\S* \S+ depends on", causes)}
        preferences = {name for name, pin in pins.items() if "Hashes" not in pin}  # they yield to the pins of a lock
        conflicting = (preferences & blamed) or (preferences & dependents) or (pins.keys() & blamed) or preferences
        if not conflicting:
            raise ResolutionError(pip.stderr + causes)
        for name in conflicting:
            pin = pins.pop(name)
            if "Hashes" in pin and not index_hashes(wanted["options"], name, pin["Version"]):
                sys.exit(f"the locked {name} {pin['Version']} is not available; if it was withdrawn, run `volant lock --upgrade {name}`")


def parse(lines: list[str]) -> list[Requirement]:
    """Returns the lines that name a package."""
    requirements = []
    for line in lines:
        try:
            requirements.append(Requirement(line.split(" #")[0]))
        except InvalidRequirement:
            continue
    return requirements


def walk(roots: list[Requirement], found: Report, target: Target) -> tuple[set[str], list[Requirement], bool]:
    """Returns the packages that a target needs, its requirements that were not found, and whether the versions fit it."""
    python = target[0] + ".99"
    environment = {**dict(zip(VARIABLES, target, strict=True)), "python_full_version": python, "platform_system": target[1].title()}
    queue = [(root, "") for root in roots]
    seen: set[tuple[str, str]] = set()
    missing, fits = [], True
    while queue:
        requirement, parent_extra = queue.pop()
        name = canonicalize_name(requirement.name)
        if requirement.marker and not requirement.marker.evaluate({**environment, "extra": parent_extra}):
            continue
        if name not in found:
            missing.append(requirement)
            continue
        metadata = found[name]["metadata"]
        fits = fits and allows(str(requirement.specifier), metadata["version"])
        fits = fits and allows(metadata.get("requires_python", ""), python)
        for extra in {"", *requirement.extras}:
            if (name, extra) not in seen:
                seen.add((name, extra))
                queue += [(dependency, extra) for dependency in parse(metadata.get("requires_dist", []))]
    return {name for name, _ in seen}, missing, fits and not missing


def allows(specifier: str, version: str) -> bool:
    try:
        return bool(SpecifierSet(specifier).contains(version, prereleases=True))
    except InvalidSpecifier:
        return True


def for_target(python: str, system: str, machine: str) -> list[str]:
    """Returns the options with which pip looks up packages for a target."""
    tags = ["macosx_14_0"] if system == "darwin" else ["manylinux2014", "manylinux_2_28"]
    foreign = [f"--platform={tag}_{machine}" for tag in tags if (system, machine) != NATIVE]
    return ["--no-deps", "--only-binary=:all:", "--target", tempfile.gettempdir(), "--python-version", python, *foreign]


def resolve_portably(wanted: dict[str, list[str]], pins: dict[str, Any], installed: dict[str, str], oldest: str) -> Report:
    """Resolves. It prefers the installed releases, and then those that also support the oldest Python."""
    preferred, tried = dict(pins), set(pins)
    untried = dict(installed)
    while True:
        found = resolve(wanted, preferred)
        for name in found.keys() & preferred.keys():
            if found[name]["metadata"]["version"] != preferred[name]["Version"]:
                del preferred[name]
        differs = False
        for name in sorted(found.keys() & untried.keys()):
            version = untried.pop(name)
            if found[name].get("is_direct"):
                continue
            same = version == found[name]["metadata"]["version"]
            if same or release_links(tuple(wanted["options"]), name, version)[1]:
                preferred[name] = {"Version": version}
                differs = differs or not same
            else:
                GONE.add(name)
        if differs:
            continue
        tried |= {name for name, item in found.items() if installed.get(name) == item["metadata"]["version"]}
        too_new = {name for name, item in found.items() if not allows(item["metadata"].get("requires_python", ""), oldest + ".99")} - tried
        if not too_new:
            return found
        tried |= too_new
        for name in too_new:
            with contextlib.suppress(ResolutionError):
                older = resolve({**wanted, "requirements": [name]}, {}, *for_target(oldest, *NATIVE))
                preferred[name] = {"Version": older[name]["metadata"]["version"]}


def complete(wanted: dict[str, list[str]], pins: dict[str, Any], roots: list[Requirement], found: Report, target: Target) -> None:
    """Adds to found what only this target needs, as far as the index has wheels for it."""
    while missing := walk(roots, found, target)[1]:
        lines = [f"{requirement.name}{requirement.specifier}" for requirement in missing]
        try:
            found.update(resolve({**wanted, "requirements": lines}, pins, *for_target(*target)))
        except ResolutionError:
            return


def marker(targets: set[Target], everywhere: list[Target]) -> str:
    """Returns a marker that holds on the given targets, or "" if that is everywhere."""
    terms = []
    for i, variable in enumerate(VARIABLES):
        needed = {target[i] for target in targets}
        if needed and needed != {target[i] for target in everywhere}:
            everywhere = [target for target in everywhere if target[i] in needed]
            terms.append("(" + " or ".join(f'{variable} == "{value}"' for value in sorted(needed)) + ")")
    return " and ".join(terms)


def local_hash(url: str) -> str:
    with open(url2pathname(urlsplit(url).path), "rb") as file:
        return "sha256:" + hashlib.sha256(file.read()).hexdigest()


@functools.cache
def release_links(options: tuple[str, ...], name: str, version: str) -> tuple[Any, list[Any]]:
    """Returns pip's session and the links to a release's files for CPython on Linux and macOS. pip has no command for this."""
    print("Hashing", name, flush=True)
    command: Any = create_command("install")
    values, _ = command.parse_args(["-r", write(list(options))])
    session = command._build_session(values)
    finder = command._build_package_finder(values, session)
    command.get_requirements(["pip"], values, finder, session)  # applies the options
    links: list[Any] = []

    def collect(*args: Any, **keywords: Any) -> list[Any]:
        links.extend(keywords["links"] if "links" in keywords else args[1])
        return []

    finder.evaluate_links = collect
    finder.find_all_candidates(name)
    release = re.compile(name.replace("-", "[-_.]+") + "-" + re.escape(version) + r"(-.*\.whl|\.tar\.\w+|\.zip)$", re.IGNORECASE)
    return session, [link for link in links if release.match(link.filename) and not UNUSED_WHEEL.search(link.filename[len(name) :])]


def without_wheels(options: list[str], name: str, version: str, pythons: list[str]) -> list[str]:
    """Returns the versions of Python that a release with compiled wheels has none for."""
    wheels = [link.filename for link in release_links(tuple(options), name, version)[1] if link.filename.endswith(".whl")]
    if not wheels or any("-abi3-" in wheel or "-none-" in wheel for wheel in wheels):
        return []
    return [python for python in pythons if not any(f"-cp{python.replace('.', '')}-" in wheel for wheel in wheels)]


def index_hashes(options: list[str], name: str, version: str) -> set[str]:
    """Returns the hashes of a release's files."""
    session, links = release_links(tuple(options), name, version)
    hashes = set()
    for link in links:
        if link.is_file:
            hashes.add(local_hash(link.url))
        elif link.hash_name == "sha256":
            hashes.add("sha256:" + link.hash)
        else:
            response = session.get(link.url_without_fragment, headers={"Accept-Encoding": "identity"})
            response.raise_for_status()
            hashes.add("sha256:" + hashlib.sha256(response.content).hexdigest())
    return hashes


def entry(name: str, item: Any, pins: dict[str, Any], options: list[str]) -> dict[str, Any]:
    version, download = item["metadata"]["version"], item["download_info"]
    result = {"Name": name, "Version": version}
    source = download["url"] + ("#subdirectory=" + download["subdirectory"] if "subdirectory" in download else "")
    vcs = download.get("vcs_info", {})
    if vcs.get("vcs") == "git":
        return {**result, "Type": "git", "Source": source, "Ref": vcs.get("requested_revision"), "Commit": vcs["commit_id"]}
    if "archive_info" not in download:
        raise ResolutionError(f"{download['url']} is neither an archive nor a git repository; build a wheel of {name} and require that")
    chosen = {h.replace("=", ":") for h in [download["archive_info"].get("hash", "")] if h.startswith("sha256=")}
    if item.get("is_direct") and source.startswith("file:"):
        return {**result, "Type": "path", "Source": os.path.relpath(url2pathname(urlsplit(source).path)), "Hashes": [local_hash(source)]}
    if item.get("is_direct"):
        return {**result, "Type": "url", "Source": source, "Hashes": sorted(chosen)}
    if name in pins and pins[name]["Version"] == version:
        locked = set(pins[name]["Hashes"])
        if chosen - locked and locked - index_hashes(options, name, version):
            sys.exit(f"the hashes of {name} {version} have changed; if you trust the new files, run `volant lock --upgrade {name}`")
        return {**result, "Hashes": pins[name]["Hashes"]}
    return {**result, "Hashes": sorted(chosen | index_hashes(options, name, version))}


def main() -> None:
    with open(sys.argv[1], encoding="utf-8") as file:
        question = json.load(file)
    wanted = {key: lines or [] for key, lines in question["wanted"].items()}
    if question["probe"]:
        resolve(wanted, {})
        json.dump({}, sys.stdout)
        return
    pins = {pin["Name"]: pin for pin in question["pins"] or []}
    pythons = sorted({*question["pythons"], RUNNING})
    installed = {name: version for name, version in question["installed"].items() if version and name not in pins}
    found = resolve_portably(wanted, pins, installed, pythons[0])
    roots = parse(wanted["requirements"])
    roots += [Requirement(name) for name, item in found.items() if item.get("is_direct") and item.get("requested")]
    targets = [(python, *system) for python in pythons for system in SYSTEMS]
    for target in targets:
        complete(wanted, pins, roots, found, target)
    walks = {target: walk(roots, found, target) for target in targets}
    for_core = walk([Requirement("ansible-core")], found, (RUNNING, *NATIVE))[0]
    packages = []
    for name, item in found.items():
        needed = {target for target in targets if name in walks[target][0]}
        packages.append({**entry(name, item, pins, wanted["options"]), "Marker": marker(needed, targets), "ForCore": name in for_core})
    core = found["ansible-core"]["metadata"]["version"]
    warnings = [
        f"The collection {collection} requires ansible-core {specifier}, but the lock has {core}. Require another version of it."
        for collection, specifier in (question["supported"] or {}).items()
        if not allows(specifier, re.split(r"[a-z]", core)[0])
    ]
    fitting = [python for python in pythons if python == RUNNING or walks[python, NATIVE[0], NATIVE[1]][2]]
    for package in packages:
        name, version = package["Name"], package["Version"]
        is_kept = installed.get(name) == version and "Type" not in package
        if is_kept and (lacking := without_wheels(wanted["options"], name, version, fitting)):
            warnings.append(
                f"The installed {name} {version} has no wheel for Python {', '.join(lacking)}, which must compile it. "
                f"To lock a newer release, run `volant lock --upgrade {name}`."
            )
    answer = {"Packages": packages, "Python": fitting, "Warnings": warnings, "Gone": sorted(GONE), "Unbuildable": sorted(UNBUILDABLE)}
    json.dump(answer, sys.stdout)


if __name__ == "__main__":
    try:
        main()
    except ResolutionError as error:
        sys.exit(str(error))
