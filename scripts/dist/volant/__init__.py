"""The volant program, which this package brought."""

import os
import sysconfig

MAC_USER = [name for name in sysconfig.get_scheme_names() if name == "osx_framework_user"]


def program():
    """Path of the program."""
    for scheme in (sysconfig.get_default_scheme() if hasattr(sysconfig, "get_default_scheme") else None, "posix_user", *MAC_USER):
        path = os.path.join(sysconfig.get_path("scripts", *([scheme] if scheme else [])), "volant")
        if os.path.isfile(path):
            return path
    raise FileNotFoundError("the volant program is missing from pip's scripts directory; reinstall its wheel file")
