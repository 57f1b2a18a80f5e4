"""The integration targets of ansible-core that do not pass, sorted by name.

    failed(NAME, REASON, ENDING)    Volant has a defect or lacks a feature.
    differs(NAME, REASON, ENDING)   Volant behaves differently on purpose.
    internals(NAME, REASON)         Does not apply: it tests the Python internals of ansible-core's own process.
    core_fails(NAME, REASON)        Does not apply: ansible-core fails it in the same throw-away system.

ENDING is a regular expression that the log must end with; see task_failed and command_failed. An entry covers every
version unless it has an argument such as only="2.22". A target can have one entry for each version.
"""

from conformance_results import Entry, command_failed, core_fails, differs, failed, internals, task_failed

__all__ = ["ENTRIES", "command_failed", "failed", "internals"]

CI_FILES = "Downloads files from ci-files.testing.ansible.com."
MIRROR = "Installs packages from a Debian mirror and downloads files from ci-files.testing.ansible.com."
GITHUB = "Clones repositories from github.com."
WEB_SERVER = "Requires the web server container of `ansible-test`."
EXEC_LINE = "Expects `-vvv` to show the shell command that starts a module. The agent starts modules without a shell."

ENTRIES: list[Entry] = [
    core_fails("apt", MIRROR),
    core_fails("apt_key", "Fetches keys from keyserver.ubuntu.com."),
    core_fails("binary_modules_posix", CI_FILES),
    differs(
        "connection_ssh",
        "Expects sshpass to hang on a wrong prompt, and the command line and debug output of an `ssh` process for each task."
        " Volant uses no sshpass, reports the failed login at once, and runs tasks through its agent.",
        r"\nExpected to time out and we did not\. Exiting with failure\.\n\+ exit 1",
    ),
    core_fails("deb822_repository", MIRROR),
    core_fails("dpkg_selections", CI_FILES),
    internals("entry_points", "Installs ansible-core with pip and checks the scripts of that Python package."),
    differs(
        "fetch",
        "Fetches `../injection/here.txt`, which would be stored outside the host's own directory below `dest`."
        " Volant refuses that ([security](security.md)).",
        # The cleanup playbook runs on exit and fails too, because the setup that it undoes has not run yet.
        task_failed("/injection/here.txt is outside ") + r"\n\n\+ cleanup\n\+ ansible-playbook [^\n]*(?:\n(?!\+ )[^\n]*)*",
    ),
    differs(
        "filter_core",
        "Expects `regex_escape` to reject `posix_extended`. Volant accepts the options of later versions under every version.",
        task_failed('"assertion": "regex_escape_fail_1 is failed"'),
        only="2.19",
    ),
    internals("gather_facts-errors", "Checks the Python tracebacks of the `gather_facts` action plugin."),
    core_fails("get_url", WEB_SERVER),
    core_fails("git", GITHUB),
    core_fails("hardware_facts", "Installs LVM and creates volumes. The sandbox has no LVM, because it shares the kernel."),
    core_fails("incidental_ios_file", "Requires a Cisco IOS device.", only="2.19"),
    core_fails("infra", "Runs `hacking/test-module.py`, which the source distribution does not contain."),
    differs(
        "inventory_script",
        "Evaluates a module's output as an expression, with `ansible._protomatter.apply_trust`. Volant never trusts"
        " text from a managed host ([ADR 0002](../adr/0002-provenance.md)).",
        r"\ninventory_data \| length == 5\n\n[^\n]+\n" + task_failed("Encountered untrusted template or expression."),
    ),
    core_fails("lookup_url", WEB_SERVER),
    core_fails("module_utils_urls", WEB_SERVER),
    core_fails("mount_facts", "Installs and starts an NFS server. The sandbox has none, because it shares the kernel."),
    differs(
        "old_style_vars_plugins",
        "Counts in the debug log how often vars plugins are loaded. Volant calls them once for each host and batch,"
        " not for each task.",
        r"\n\+ '\[' \d+ -eq 22 '\]'\n\+ rm -rf -- out\.txt",
    ),
    internals("packaging_cli-doc", "Runs ansible-core's script that builds manual pages by importing its CLI classes."),
    core_fails("pip", "Expects an externally managed Python, and clones repositories from github.com."),
    internals("preflight_encoding", "Expects Python to fail to set an invalid locale at startup. Volant uses UTF-8 in any locale."),
    internals("protomatter", "Checks the Python classes and tags of values, such as `_AnsibleTaggedStr` and `WarningSummary`."),
    internals("pyyaml", "Checks whether the process uses PyYAML with or without libyaml."),
    differs(
        "remote_tmp",
        "Expects the running module's AnsiballZ file in `remote_tmp`. Volant keeps modules in the agent's cache.",
        task_failed('"assertion": "result.files|length == 1"'),
    ),
    internals("result_pickle_error", "Expects the error from pickling an action's result for the queue between worker processes."),
    differs(
        "secret_masking_display",
        "Also expects a Python traceback of the controller with `DISPLAY_TRACEBACK=always`. Volant has none.",
        r"\nFAIL: expected a rendered traceback [^\n]*\n\+ exit 1",
        only="2.22",
    ),
    differs("shell", EXEC_LINE, task_failed("py_cmd in exec_line"), only="2.19"),
    differs("shell-plugins", EXEC_LINE, task_failed("py_cmd in exec_line"), only="2.22"),
    internals("stacktrace_dump", "Expects each forked worker to write its Python stack to a file on SIGUSR1.", only="2.22"),
    core_fails("unarchive", MIRROR),
    core_fails("uri", WEB_SERVER),
]
