"""Evaluates the results of ansible-core's integration targets and formats docs/reference/conformance.md."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Literal

Outcome = Literal["passed", "failed", "differs", "skipped"]


@dataclass(frozen=True)
class Listed:
    """What is known about a target that does not pass."""

    outcome: Outcome
    reason: str
    # A regular expression that the log must end with. A target stops at its first failure, so the end identifies
    # the failure. Without one, the target is not run.
    ending: str = ""


@dataclass(frozen=True)
class Result:
    """The outcome of one target."""

    outcome: Outcome
    reason: str = ""
    excerpt: str = ""  # the end of the log, after a failure that is not listed

    @property
    def is_error(self) -> bool:
        """Whether the result fails the run. A passed target has a reason only if its entry is outdated."""
        return self.outcome == "failed" or (self.outcome == "passed" and bool(self.reason))


def command_failed(command: str) -> str:
    """Matches the end of a script whose last traced command is the given one and printed nothing."""
    return r"\n\+ " + re.escape(command)


def task_failed(text: str) -> str:
    """Matches the end of a playbook in which the only failed host's last result contains text."""
    result = r"\nfatal: \[[^\n]+\]: FAILED! => \{(?:[^\n]|\n )*?" + re.escape(text) + r"(?:[^\n]|\n[ }])*\n\n"
    cleanup = r"(?:(?!fatal: |failed: |PLAY |\+ )[^\n]*\n)*"
    return result + cleanup + r"PLAY RECAP \*+\n\S+ +: ok=[^\n]* unreachable=0 +failed=1 [^\n]*"


WEB_SERVER = Listed("skipped", "Requires the web server container of `ansible-test`.")
CI_FILES = Listed("skipped", "Downloads files from ci-files.testing.ansible.com.")
GITHUB = Listed("skipped", "Clones repositories from github.com.")

LISTED: Mapping[str, Listed] = {
    "connection_local": Listed(
        "failed",
        "`ansible_local_become_strip_preamble: false` only gives a warning: what the become program prints before"
        " the command starts never appears in a result.",
        task_failed(r'"assertion": "preamble_visible.stdout is contains \"stdout noise\""'),
    ),
    "connection_ssh": Listed(
        "failed",
        "The target expects sshpass, which Volant does not use, to hang for 5 seconds on a wrong prompt. Volant reports"
        " the failed login at once.",
        r"\nExpected to time out and we did not\. Exiting with failure\.\n\+ exit 1",
    ),
    "loop-connection": Listed(
        "failed",
        "A connection plugin written in Python is opened for each item of a loop. ansible-core reuses the connection.",
        task_failed(r'"assertion": "connected_test.results[1].stderr == \"ran - 2\""'),
    ),
    "adhoc": Listed(
        "differs",
        "Expects a warning that only a private setting of ansible-core enables"
        " (`_ANSIBLE_TEMPLAR_UNTRUSTED_TEMPLATE_BEHAVIOR`).",
        command_failed("grep 'Encountered untrusted template' ") + r"\S+/output\.txt",
    ),
    "delegate_to": Listed(
        "differs",
        "Expects `SSH_CONNECTION` to show each of several addresses of one machine. They share one agent, and tasks"
        " do not run in an SSH session of their own.",
        re.escape(r'"assertion": "\"127.0.0.3\" in ansible_facts[\"env\"][\"SSH_CONNECTION\"]",')
        + r"(?:\n [^\n]*)*\n\}\n\nPLAY RECAP \*+\ntesthost3 [^\n]* failed=0 [^\n]*\ntesthost6 [^\n]*\n\n\+ teardown(?:\n\+ \[\[ [^\n]*)*",
    ),
    "fetch": Listed(
        "differs",
        "Fetches `../injection/here.txt`, which would be stored outside the host's own directory below `dest`."
        " Volant refuses that ([security](../security.md)).",
        # The cleanup playbook runs on exit and fails too, because the setup that it undoes has not run yet.
        task_failed("/injection/here.txt is outside ") + r"\n\n\+ cleanup\n\+ ansible-playbook [^\n]*(?:\n(?!\+ )[^\n]*)*",
    ),
    "inventory_script": Listed(
        "differs",
        "Evaluates a module's output as an expression, with `ansible._protomatter.apply_trust`. Volant never trusts"
        " text from a managed host ([ADR 0002](../adr/0002-provenance.md)).",
        r"\ninventory_data \| length == 5\n\n[^\n]+\n" + task_failed("Encountered untrusted template or expression."),
    ),
    "lookup_env": Listed(
        "differs",
        "Uses `ansible._protomatter.origin`, an unsupported filter for ansible-core's own tests that reads a tag of"
        " its Python objects.",
        task_failed("No filter named 'ansible._protomatter.origin'."),
    ),
    "templating": Listed(
        "differs",
        "Uses `ansible._protomatter.dump_object`, an unsupported filter for ansible-core's own tests that exposes"
        " its Python objects.",
        task_failed("No filter named 'ansible._protomatter.dump_object'."),
    ),
    "apt": CI_FILES,
    "deb822_repository": CI_FILES,
    "dpkg_selections": CI_FILES,
    "get_url": WEB_SERVER,
    "git": GITHUB,
    "lookup_url": WEB_SERVER,
    "pip": GITHUB,
    "unarchive": CI_FILES,
    "uri": WEB_SERVER,
}


def evaluate(code: int | None, log: str, listed: Listed | None) -> Result:
    """Returns the result of a target that exited with code, or timed out if that is None."""
    if code == 0:
        return Result("passed", f"Remove its outdated entry ({listed.outcome}) from LISTED." if listed else "")
    if code is not None and listed and listed.ending and re.search(listed.ending + r"\s*\Z", log):
        return Result(listed.outcome, listed.reason)
    reason = "Timed out." if code is None else f"Exit status {code}."
    if listed:
        reason += " This is not the listed failure."
    return Result("failed", reason, "\n".join("    " + line[:300] for line in log.splitlines()[-25:]))


def summary(results: Iterable[Result]) -> str:
    """Returns the counts by outcome. Intended differences are mentioned only if there are any."""
    count = Counter(result.outcome for result in results)
    text = f"{count['passed']} passed, {count['failed']} failed, {count['skipped']} skipped"
    return text + (f", {count['differs']} differ on purpose" if count["differs"] else "")


PAGE = """\
# Conformance

`make conformance` runs {total} integration targets of ansible-core {core}, unmodified, with Volant's commands first on
`PATH`. They cover the playbook language and the common actions and modules on Linux; `scripts/conformance.py` lists
them. Each runs in a throw-away system, which requires root. `make test` runs the quick ones, which do not.

**{summary}**

{builds}

A target stops at its first failure, so the rest of a target in the tables below is not tested. Each row is an entry in
`scripts/conformance_results.py` that describes one specific failure. Any other failure of that target counts as failed.
The command exits with status 1 if a target fails, or if a listed target passes. `callback_default` and `wait_for` depend
on timing and can fail on an overloaded machine.

```sh
make conformance TARGETS="copy lookup_env"                      # some targets; logs are in .cache/conformance/logs
make conformance TARGETS="--doc docs/reference/conformance.md"  # all targets, and rewrite this page
```
"""

SECTIONS: Mapping[Outcome, str] = {"failed": "Failed", "differs": "Different on purpose", "skipped": "Skipped"}


def page(core: str, results: Mapping[str, Result], versions: Iterable[str]) -> str:
    """Returns the page. versions has the version of Volant for each target that ran."""
    builds = " and ".join(f"`{version}` ({count} targets)" for version, count in Counter(versions).most_common())
    text = PAGE.format(
        total=len(results), core=core, summary=summary(results.values()), builds=f"The results are from Volant {builds}."
    )
    for outcome, title in SECTIONS.items():
        rows = [f"| `{name}` | {r.reason} |\n" for name, r in sorted(results.items()) if r.outcome == outcome]
        if rows:
            text += f"\n## {title}\n\n| target | reason |\n| --- | --- |\n" + "".join(rows)
    return text
