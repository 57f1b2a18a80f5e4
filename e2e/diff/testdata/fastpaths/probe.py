"""A module that reports what its process sees of the host."""

import builtins
import importlib
import os
import pwd
import resource
import socket
import sys
import time

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.version import VERSION

RELEASE = "one"


def attempt(function):
    try:
        return str(function())
    except (ImportError, KeyError, OSError) as error:
        return type(error).__name__


def main():
    module = AnsibleModule({}, supports_check_mode=True)
    umask = os.umask(0)
    module.exit_json(
        release=RELEASE,
        version=VERSION,
        environment={k: v for k, v in os.environ.items() if k.startswith("PROBE")},
        umask=umask,
        groups=sorted(os.getgroups()),
        files=resource.getrlimit(resource.RLIMIT_NOFILE),
        zone=time.strftime("%Z"),
        prefix=sys.prefix,
        optimize=sys.flags.optimize,
        started=[getattr(builtins, name, None) for name in ("customized", "from_pth")],
        package=attempt(lambda: importlib.import_module("package").VALUE),
        user=attempt(lambda: pwd.getpwnam("guest").pw_uid),
        address=attempt(lambda: socket.gethostbyname("moving.test")),
    )


if __name__ == "__main__":
    main()
