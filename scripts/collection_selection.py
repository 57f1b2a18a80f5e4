"""Selects the integration targets of collections that run without a network, and lists the documented differences."""

from __future__ import annotations

import fnmatch
from collections.abc import Mapping, Sequence

# The collections whose targets run. Other checkouts are only installed.
TESTED = ("ansible.posix", "community.crypto", "community.general")

# Patterns of aliases that leave a target out.
BY_ALIAS: Mapping[str, str] = {
    "unsupported": "the collection does not run it",
    "disabled": "the collection does not run it",
    "unstable": "the collection does not run it",
    "cloud/*": "needs a cloud service",
    "needs/httptester": "needs the network",
    "needs/privileged": "needs block devices or changes the kernel's state",
    "azp/posix/vm": "needs block devices or changes the kernel's state",
}

# Patterns of names that leave a target out, by reason.
BY_NAME: Mapping[str, str] = {
    "needs the network": """
        android_sdk ansible_galaxy_install cargo cpanm gem github_* ipify_facts lookup_dig npm pipx* pnpm terraform yarn""",
    "installs software that the test system lacks": """
        apache2_* archive cloud_init_data_facts connection_wsl consul cronvar decompress django_* ejabberd_user firewalld* flatpak*
        iso_extract java_* jboss keycloak_* ldap_* listen_ports_facts lookup_passwordstore mail mqtt odbc pids redis_info sensu_*
        ssh_config""",
    "needs systemd": "homectl systemd_*",
    "needs block devices or changes the kernel's state": "iso_customize shutdown sysctl timezone",
    "is for another operating system": """
        apk copr dnf_versionlock homebrew* launchd osx_defaults pacman pkgng seboolean sefcontext selinux sysrc zypper*""",
}

# Targets that fail on purpose: the task that fails, and where the manual describes the difference.
DIFFERENT: Mapping[str, tuple[str, str]] = {}


def is_test(name: str, aliases: Sequence[str]) -> bool:
    """Whether a directory is a test rather than a role that tests use."""
    return "hidden" not in aliases and name != "callback" and not name.startswith(("setup_", "prepare_"))


def left_out(name: str, aliases: Sequence[str]) -> str:
    """Returns why a test does not run, or an empty string if it does."""
    for pattern, reason in BY_ALIAS.items():
        if fnmatch.filter(aliases, pattern):
            return reason
    for reason, patterns in BY_NAME.items():
        if any(fnmatch.fnmatch(name, pattern) for pattern in patterns.split()):
            return reason
    return ""
