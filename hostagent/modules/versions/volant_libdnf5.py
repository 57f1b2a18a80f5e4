"""Limits the packages that one process of the module dnf5 sees.

dnf5 loads Python plugins only if a further package is installed. So this file is first on the
module's path as libdnf5.py. It imports the library in its own place, and wraps three methods.
volant_versions.py, the plugin of dnf 4, describes request.json, which is beside this file.
"""

import glob
import hashlib
import importlib
import json
import os
import shutil
import sys
import time
from typing import Any, Container, Dict, List

HERE = os.path.dirname(__file__)


def import_library() -> Any:
    """Import the real library, and hide this file from the scripts of packages."""
    sys.path[:] = [entry for entry in sys.path if entry != HERE]
    del sys.modules["libdnf5"]
    library = importlib.import_module("libdnf5")  # if it fails, the module tries other interpreters
    others = [entry for entry in os.environ.pop("PYTHONPATH", "").split(":") if entry not in ("", HERE)]
    if others:
        os.environ["PYTHONPATH"] = ":".join(others)
    return library


libdnf5 = import_library()


def write_report(**fields: Any) -> None:
    with open(os.path.join(HERE, "report.json"), "w") as file:
        json.dump(fields, file)


def key_of(package: Any) -> str:
    """Return the key of a package in transaction.Checksums."""
    return f"{package.get_na()} {package.get_evr()}"


def checksum_of(package: Any) -> str:
    checksum = package.get_checksum()
    return f"{checksum.get_type_str().upper()}:{checksum.get_checksum()}"


def is_intact(package: Any, path: str) -> bool:
    """Report whether a file has the checksum that the lists have for a package."""
    algorithm, expected = checksum_of(package).split(":")
    digest = hashlib.new(algorithm.lower())
    try:
        with open(path, "rb") as file:
            for block in iter(lambda: file.read(1 << 20), b""):
                digest.update(block)
    except OSError:
        return False
    return digest.hexdigest() == expected


def replace_with_link(source: str, target: str) -> None:
    os.makedirs(os.path.dirname(target), exist_ok=True)
    if os.path.lexists(target):
        os.unlink(target)
    os.link(source, target)


class UnavailableError(Exception):
    """A planned package cannot be had. too_large is the size of a download that does not fit."""

    def __init__(self, message: str, too_large: int = 0) -> None:
        super().__init__(message)
        self.too_large = too_large


class Versions:
    """The state of one libdnf5.base.Base, from before its setup."""

    def __init__(self, base: Any) -> None:
        with open(os.path.join(HERE, "request.json")) as file:
            self.request = json.load(file)
        self.base = base
        self.enabled: List[Any] = []
        self.skipped: List[str] = []
        self.required: List[Any] = []  # packages that the goal must install
        self.started = int(time.time())
        config = base.get_config()
        self.host_cache: str = config.cachedir
        self.cache: str = self.request["cache"]
        if not self.cache:
            return
        if not os.path.exists(self.cache):
            self.copy_cache()
        config.cachedir = config.system_cachedir = self.cache

    def copy_cache(self) -> None:
        partial = self.cache + ".partial"
        shutil.rmtree(partial, ignore_errors=True)
        try:
            shutil.copytree(self.host_cache, partial, ignore=shutil.ignore_patterns("packages", "*.toml"))
        except OSError:  # dnf5 fetches the lists instead
            shutil.rmtree(partial, ignore_errors=True)
            os.mkdir(partial)
        os.rename(partial, self.cache)

    def marker(self, repo: Any) -> str:
        return os.path.join(self.cache, f"{repo.get_id()}.loaded")

    def before_load(self) -> None:
        repos = libdnf5.repo.RepoQuery(self.base)
        repos.filter_enabled(True)
        repos.filter_type(libdnf5.repo.Repo.Type_AVAILABLE)
        self.repos = repos  # it owns the items of the list
        self.enabled = list(repos)
        if not self.cache:
            return
        expire = self.request["expire"]
        for repo in self.enabled:
            if expire == "never" or os.path.exists(self.marker(repo)):
                repo.set_sync_strategy(libdnf5.repo.Repo.SyncStrategy_LAZY)
            elif expire == "all":
                repo.expire()

    def after_load(self) -> None:
        self.skipped = sorted(repo.get_id() for repo in self.enabled if self.is_skipped(repo))
        for repo in self.enabled:
            if self.cache and repo.get_id() not in self.skipped:
                open(self.marker(repo), "w").close()
        if self.request["prefer"]:
            self.prefer(self.request["prefer"])
        if not self.request["restrict"]:
            write_report(skipped=self.skipped)
            return
        try:
            self.restrict(self.request["only"] or [])
        except Exception as error:  # the classes of libdnf5's errors depend on its version
            size = error.too_large if isinstance(error, UnavailableError) else 0
            write_report(error=" ".join(str(error).split()) or repr(error), too_large=size)
            raise
        write_report()

    def is_skipped(self, repo: Any) -> bool:
        """Report whether skip_if_unavailable has left a repository out. It stays enabled."""
        if not repo.get_metadata_path("primary"):
            return True
        needed_refresh = repo.is_expired() and repo.get_sync_strategy() == libdnf5.repo.Repo.SyncStrategy_TRY_CACHE
        if not needed_refresh or repo.get_timestamp() >= self.started:
            return False
        packages = self.available()
        packages.filter_repo_id([repo.get_id()])
        return bool(packages.empty())

    def resolved(self, transaction: Any) -> None:
        if self.request["restrict"]:
            return
        repos = {repo.get_id() for repo in self.enabled}
        packages = [item.get_package() for item in transaction.get_transaction_packages()]
        checksums = {key_of(p): checksum_of(p) for p in packages if p.get_repo_id() in repos}
        write_report(skipped=self.skipped, checksums=checksums)

    def available(self) -> Any:
        query = libdnf5.rpm.PackageQuery(self.base)
        query.filter_available()
        return query

    def is_rebuilt(self, package: Any) -> bool:
        planned = self.request.get("checksums", {}).get(key_of(package))
        return bool(planned and planned != checksum_of(package))

    def prefer(self, nevras: List[str]) -> None:
        preferred = libdnf5.rpm.PackageQuery(self.base)
        preferred.filter_nevra(nevras)
        others = self.available()
        others.filter_name_arch(preferred)
        others.difference(preferred)
        self.base.get_rpm_package_sack().add_user_excludes(others)

    def restrict(self, nevras: List[str]) -> None:
        found = self.available()
        found.filter_nevra(nevras)
        chosen: Dict[str, Any] = {}
        for package in sorted(found, key=self.rank):
            if not self.is_rebuilt(package):
                chosen.setdefault(package.get_nevra(), package)
        rebuilt = sorted({package.get_nevra() for package in found}.difference(chosen))
        if rebuilt:
            raise UnavailableError(", ".join(rebuilt) + ": rebuilt since the plan")
        missing = [nevra for nevra in nevras if nevra not in chosen and not self.is_excluded(nevra)]
        if missing:
            reason = "not in the repositories"
            if self.skipped:
                reason += " that answered; unavailable: " + ", ".join(self.skipped)
            raise UnavailableError(", ".join(missing) + ": " + reason)

        packages = list(chosen.values())
        self.download(packages)
        hidden = self.available()
        for package in packages + self.named_but_unneeded(chosen):
            hidden.remove(package)
        self.base.get_rpm_package_sack().add_user_excludes(hidden)
        if self.request["filtered"]:
            self.required = [package for package in packages if self.upgrades_obsoleted(package)]

    def upgrades_obsoleted(self, package: Any) -> bool:
        """Report whether a package upgrades one that another planned one obsoletes, as in a split.

        The filter has chosen the upgrade. Without the filter, dnf5 would only install the other one.
        """
        installed = libdnf5.rpm.PackageQuery(self.base)
        installed.filter_installed()
        installed.filter_name([package.get_name()])
        others = self.available()
        others.filter_obsoletes(installed)
        return any(other.get_name() != package.get_name() for other in others)

    def is_excluded(self, nevra: str) -> bool:
        """Report whether the host hides a package, which the caller's simulation then reports.

        The bindings have no query that ignores excludes, but a goal says why it finds no package.
        """
        goal = libdnf5.base.Goal(self.base)
        goal.add_rpm_install(nevra)
        hidden = libdnf5.base.GoalProblem_EXCLUDED | getattr(libdnf5.base, "GoalProblem_EXCLUDED_VERSIONLOCK", 0)
        return bool(goal.resolve().get_problems() & hidden)

    @staticmethod
    def rank(package: Any) -> Any:
        """Order the copies of a package in several repositories as dnf5 does."""
        repo = package.get_repo()
        return repo.get_priority(), repo.get_cost(), repo.get_id()

    def named_but_unneeded(self, planned: Container[str]) -> List[Any]:
        """Return the matches of the names that match no installed or planned package.

        The module must find them to see that a newer version or a replacement satisfies the task.
        The caller's simulation rejects a task that would install one.
        """
        unneeded: List[Any] = []
        for name in self.request["names"] or []:
            matches = libdnf5.rpm.PackageQuery(self.base)
            matches.resolve_pkg_spec(name, libdnf5.base.ResolveSpecSettings(), False)
            if not any(p.is_installed() or p.get_nevra() in planned for p in matches):
                unneeded.extend(matches)
        return unneeded

    def stored(self, package: Any) -> str:
        return os.path.join(str(self.request["files"]), f"{package.get_checksum().get_checksum()}.rpm")

    def download(self, packages: List[Any]) -> None:
        """Store the packages, and link them into the cache, where the module verifies them."""
        needed = [package for package in packages if not is_intact(package, self.stored(package))]
        size = sum(package.get_download_size() for package in needed)
        if size > self.request["room"]:
            raise UnavailableError("the packages do not fit", size)

        remote = {package.get_nevra(): package for package in needed if not self.copy_from_host(package)}
        if remote:
            downloader = libdnf5.repo.PackageDownloader(self.base)
            for package in remote.values():
                downloader.add(package)
            downloader.download()
        for package in packages:
            path = package.get_package_path()
            if not path.startswith(self.cache + os.sep):  # dnf5 reads a local repository in place
                source = path
            elif package.get_nevra() in remote:
                source = path
                replace_with_link(path, self.stored(package))
            else:
                source = self.stored(package)
                replace_with_link(source, path)
            if not is_intact(package, source):
                raise UnavailableError(f"{package.get_nevra()} lacks the checksum of its repository")

    def copy_from_host(self, package: Any) -> bool:
        """Store a package that is in the host's cache, and report whether it is."""
        name = glob.escape(os.path.basename(package.get_location()))
        for path in glob.glob(os.path.join(glob.escape(self.host_cache), "*", "packages", name)):
            if is_intact(package, path):
                shutil.copyfile(path, self.stored(package))
                return True
        return False


def wrap_library() -> None:
    set_up = libdnf5.base.Base.setup
    resolve = libdnf5.base.Goal.resolve
    sack = libdnf5.repo.RepoSackWeakPtr
    load_name = "load_repos" if hasattr(sack, "load_repos") else "update_and_load_enabled_repos"  # before 5.2
    load = getattr(sack, load_name)
    versions: Versions

    def set_up_with_cache(base: Any) -> None:
        nonlocal versions
        versions = Versions(base)
        set_up(base)

    def load_and_limit(repos: Any, *args: Any) -> None:
        versions.before_load()
        load(repos, *args)
        versions.after_load()

    def resolve_and_report(goal: Any) -> Any:
        for package in versions.required:
            goal.add_rpm_install(package)
        transaction = resolve(goal)
        versions.resolved(transaction)
        return transaction

    libdnf5.base.Base.setup = set_up_with_cache
    setattr(sack, load_name, load_and_limit)
    libdnf5.base.Goal.resolve = resolve_and_report


wrap_library()
