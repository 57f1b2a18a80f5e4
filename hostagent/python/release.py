"""Ends the agent's idle processes before a module runs a program that refuses to work while a user has a process or a file is open."""

import os
import re
import subprocess
from typing import Any


def make_way(agent: int) -> None:
    """Makes subprocess call the agent's `release` command first. agent is the process ID of the agent or its worker."""
    concerned = re.compile(r'\b(l?userdel|l?usermod|deluser|umount)\b')
    program = f'/proc/{agent}/exe'
    try:
        if not re.match(r'volant(-agent(-\w+)?)?( \(deleted\))?$', os.path.basename(os.readlink(program))):
            return  # another program would take the command below for something else
    except OSError:
        return
    init = subprocess.Popen.__init__

    def popen(self: Any, args: Any, *more: Any, **named: Any) -> None:
        words = [args] if isinstance(args, (str, bytes)) else list(args) if isinstance(args, (list, tuple)) else []
        try:
            if any(concerned.search(os.fsdecode(w)) for w in words[:3]):  # the program, or a shell's line
                os.spawnv(os.P_WAIT, program, ['volant-agent', 'release', '--', *words])
        except (OSError, TypeError, ValueError):
            pass  # the program will say what is in its way
        init(self, args, *more, **named)

    subprocess.Popen.__init__ = popen  # type: ignore[method-assign]
