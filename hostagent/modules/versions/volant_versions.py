"""A plugin that limits the packages that one process of dnf sees. It runs with Python 3.6.

request.json, beside this file, has these keys:

    cache     a directory that replaces dnf's cache, and starts as a copy of it; or ""
    expire    which lists in it are refreshed at their first use: "all", "never" or "default"
    prefer    NEVRAs that hide the other versions of their packages, if they can be had
    restrict  whether only the NEVRAs in "only" are available
    filtered  whether a filter for security updates or bug fixes has selected those
    checksums the planned checksums of those, if any
    files     the directory into which those are downloaded
    names     the packages as the task specifies them
    room      the number of bytes that may be downloaded
"""

import glob
import hashlib
import json
import os
import shutil
from typing import Any, Dict, List

import dnf
import dnf.exceptions
import dnf.package
import dnf.subject
import hawkey

HERE = os.path.dirname(__file__)


def write_report(**fields: Any) -> None:
    with open(os.path.join(HERE, "report.json"), "w") as file:
        json.dump(fields, file)


def is_intact(package: dnf.package.Package, path: str) -> bool:
    """Report whether a file has the checksum that the lists have for a package."""
    algorithm, expected = package.returnIdSum()
    digest = hashlib.new(algorithm)
    try:
        with open(path, "rb") as file:
            for block in iter(lambda: file.read(1 << 20), b""):
                digest.update(block)
    except OSError:
        return False
    return bool(digest.hexdigest() == expected)


def key_of(package: dnf.package.Package) -> str:
    """Return the key of a package in transaction.Checksums."""
    return f"{package.name}.{package.arch} {package.evr}"


def checksum_of(package: dnf.package.Package) -> str:
    algorithm, digest = package.returnIdSum()
    return f"{algorithm.upper()}:{digest}"


class TooLargeError(Exception):
    """The download does not fit. The argument is its size."""


class Versions(dnf.Plugin):  # type: ignore[misc]  # dnf is installed only on hosts
    name = "volant_versions"

    def __init__(self, base: dnf.Base, cli: Any) -> None:
        super().__init__(base, cli)
        with open(os.path.join(HERE, "request.json")) as file:
            self.request = json.load(file)
        self.enabled: List[dnf.repo.Repo] = []
        self.host_cache = base.conf.cachedir
        self.cache: str = self.request["cache"]
        if not self.cache:
            return
        if not os.path.exists(self.cache):
            self.copy_cache()
        base.conf.cachedir = self.cache

    def copy_cache(self) -> None:
        partial = self.cache + ".partial"
        shutil.rmtree(partial, ignore_errors=True)
        try:
            shutil.copytree(self.host_cache, partial, ignore=shutil.ignore_patterns("packages", "*.pid", "*.json"))
        except OSError:  # dnf fetches the lists instead
            shutil.rmtree(partial, ignore_errors=True)
            os.mkdir(partial)
        os.rename(partial, self.cache)

    def marker(self, repo: dnf.repo.Repo) -> str:
        return os.path.join(self.cache, f"{repo.id}.loaded")

    def config(self) -> None:
        self.enabled = list(self.base.repos.iter_enabled())
        if not self.cache:
            return
        expire = self.request["expire"]
        if expire != "default":
            self.base.conf.check_config_file_age = False
        for repo in self.base.repos.iter_enabled():
            if expire == "never" or os.path.exists(self.marker(repo)):
                repo.metadata_expire = -1
            elif expire == "all":
                repo.metadata_expire = 0
                repo._repo.expire()

    def sack(self) -> None:
        if self.cache:
            for repo in self.base.repos.iter_enabled():
                open(self.marker(repo), "w").close()
        if self.request["prefer"]:
            self.prefer(self.request["prefer"])
        if not self.request["restrict"]:
            write_report(skipped=self.skipped())
            return
        try:
            self.restrict(self.request["only"])
        except (dnf.exceptions.Error, OSError, TooLargeError) as error:
            size = error.args[0] if isinstance(error, TooLargeError) else 0
            write_report(error=" ".join(str(error).split()) or repr(error), too_large=size)
            raise dnf.exceptions.RepoError(str(error)) from error
        write_report()

    def skipped(self) -> List[str]:
        return sorted(repo.id for repo in self.enabled if not repo.enabled)

    def resolved(self) -> None:
        if self.request["restrict"] or not self.base.transaction:
            return
        packages = [p for p in self.base.transaction.install_set if p.reponame != hawkey.CMDLINE_REPO_NAME]
        write_report(skipped=self.skipped(), checksums={key_of(p): checksum_of(p) for p in packages})

    def is_rebuilt(self, package: dnf.package.Package) -> bool:
        planned = self.request.get("checksums", {}).get(key_of(package))
        return bool(planned and planned != checksum_of(package))

    def prefer(self, nevras: List[str]) -> None:
        query = self.base.sack.query()
        preferred = query.filter(nevra_strict=nevras)
        keys = {(package.name, package.arch) for package in preferred}
        others = query.available().filter(name=[name for name, _ in keys]).difference(preferred)
        self.base.sack.add_excludes(others.filter(pkg=[p for p in others if (p.name, p.arch) in keys]))

    def restrict(self, nevras: List[str]) -> None:
        # The task may enable a module stream whose packages are still hidden.
        available = self.base.sack.query(flags=hawkey.IGNORE_EXCLUDES).available()
        visible = set(self.base.sack.query().available().filter(nevra_strict=nevras))
        chosen: Dict[str, dnf.package.Package] = {}
        found = available.filter(nevra_strict=nevras)
        for package in sorted(found, key=lambda p: (p not in visible, p.repo.priority, p.repo.cost, p.repoid)):
            if not self.is_rebuilt(package):
                chosen.setdefault(str(package), package)
        rebuilt = sorted({str(package) for package in found}.difference(chosen))
        if rebuilt:
            raise dnf.exceptions.Error(", ".join(rebuilt) + ": rebuilt since the plan")
        missing = [nevra for nevra in nevras if nevra not in chosen]
        if missing:
            reason = "not in the repositories"
            if self.skipped():
                reason += " that answered; unavailable: " + ", ".join(self.skipped())
            raise dnf.exceptions.Error(", ".join(missing) + ": " + reason)

        packages = list(chosen.values())
        paths = {p: os.path.join(self.request["files"], p.returnIdSum()[1] + ".rpm") for p in packages}
        self.download(paths)
        kept = available.filter(pkg=packages + self.named_but_unneeded(packages))
        self.base.sack.add_excludes(available.difference(kept))
        if self.request["filtered"]:
            self.upgrade_obsoleted(packages)

        # The module still verifies the signatures of these files.
        dnf.package.Package.localPkg = lambda package: paths[package]
        self.base.download_packages = lambda *args, **kwargs: None

    def upgrade_obsoleted(self, planned: List[dnf.package.Package]) -> None:
        """Request the planned upgrades of packages that another planned one obsoletes, as in a split.

        The filter has chosen the upgrade. Without the filter, dnf would only install the other one.
        """
        query = self.base.sack.query()
        available = query.filter(pkg=planned)
        for package in available.upgrades():
            installed = query.installed().filter(name=package.name)
            if installed and available.filter(obsoletes=installed, name__neq=package.name):
                self.base.package_install(package)  # the other one would satisfy package_upgrade

    def named_but_unneeded(self, planned: List[dnf.package.Package]) -> List[dnf.package.Package]:
        """Return the matches of the names that match no installed or planned package.

        The module must find them to see that a newer version or a replacement satisfies the task.
        The caller's simulation rejects a task that would install one.
        """
        unneeded: List[dnf.package.Package] = []
        if not self.base.conf.strict:  # the module skips a name without a match
            return unneeded
        for name in self.request["names"] or []:
            matches = dnf.subject.Subject(name).get_best_query(self.base.sack)
            if not matches.installed() and set(matches).isdisjoint(planned):
                unneeded.extend(matches)
        return unneeded

    def download(self, paths: Dict[dnf.package.Package, str]) -> None:
        needed = [package for package, path in paths.items() if not is_intact(package, path)]
        size = sum(package.downloadsize for package in needed)
        if size > self.request["room"]:
            raise TooLargeError(size)

        remote = []
        for package in needed:
            pattern = os.path.join(self.host_cache, "*", "packages", glob.escape(os.path.basename(package.location)))
            cached = [path for path in glob.glob(pattern) if is_intact(package, path)]
            if cached:
                shutil.copyfile(cached[0], paths[package])
            else:
                remote.append(package)
        if not remote:
            return

        self.base.conf.keepcache = True
        self.base.download_packages(remote)
        for package in remote:
            source = package.localPkg()
            if source.startswith(self.cache + os.sep):
                os.rename(source, paths[package])
            else:  # it is in a local repository
                shutil.copyfile(source, paths[package])
            if not is_intact(package, paths[package]):
                raise dnf.exceptions.Error(f"{package} lacks the checksum of its repository")
