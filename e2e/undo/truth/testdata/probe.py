"""Runs on a host, and examines it without Volant.

Each line of input is a JSON list of a function's name and its arguments. Each line of output has
its result or error.
"""

import contextlib
import ctypes
import glob
import hashlib
import json
import os
import pwd
import select
import signal
import socket
import stat
import struct
import subprocess
import sys
import threading
import time

TIMEOUT = 180
EVENTS = {"written": 0x8, "opened": 0x20, "replaced": 0x80, "deleted": 0x200}


def shell(script):
    done = subprocess.run(
        ["sh", "-ec", script], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT
    )
    if done.returncode != 0:
        raise RuntimeError(f"exit code {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


def request(address, row):
    family, target = socket.AF_UNIX, "\0" + address
    if address.isdigit():
        family, target = socket.AF_INET, ("127.0.0.1", int(address))

    with socket.socket(family) as s:
        s.settimeout(TIMEOUT)
        s.connect(target)
        s.sendall(row.encode() + b"\n")
        return dict(line.rstrip("\n").split("=", 1) for line in s.makefile())


def ask(unit, address, row):
    """Returns the answer of a service, or None once it is certain that it is down."""
    deadline = time.monotonic() + TIMEOUT
    attempts = 0
    while time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError):
            return request(address, row)

        attempts += 1
        if attempts % 10 == 0 and shell("systemctl show -P ActiveState " + unit).strip() in ("failed", "inactive"):
            return None
        time.sleep(0.03)
    raise TimeoutError(unit + " neither answers nor ends")


def describe(path, state):
    st = os.lstat(path)
    if stat.S_ISLNK(st.st_mode):
        state["content " + path] = "link to " + os.readlink(path)
        return

    state["owner " + path] = f"{st.st_uid}:{st.st_gid} {stat.filemode(st.st_mode)}"
    if stat.S_ISREG(st.st_mode):
        with open(path, "rb") as f:
            state["content " + path] = "bytes " + hashlib.sha256(f.read()).hexdigest()[:16]
        return

    state["content " + path] = "directory"
    for name in os.listdir(path):
        if name not in (".git", "__pycache__"):
            describe(os.path.join(path, name), state)


def snapshot(patterns, prefix):
    """Returns the trees that match the patterns, and the users and packages with a prefix."""
    state = {}
    for pattern in patterns:
        for path in glob.glob(pattern):
            describe(path, state)

    for user in pwd.getpwall():
        if user.pw_name.startswith(prefix):
            state["user " + user.pw_name] = str(user.pw_uid)

    with open("/var/lib/dpkg/status") as f:
        for entry in f.read().split("\n\n"):
            if entry.startswith("Package: " + prefix):
                fields = dict(line.split(": ", 1) for line in entry.splitlines() if ": " in line)
                state["package " + fields["Package"]] = fields["Version"] + " " + fields["Status"]
    return state


def kill_agent():
    for link in glob.glob("/proc/[0-9]*/exe"):
        with contextlib.suppress(OSError):
            if os.path.basename(os.readlink(link)).startswith("volant-agent"):
                os.kill(int(link.split("/")[2]), signal.SIGKILL)


class Trap(threading.Thread):
    """Kills the agent after a sequence of events, each a verb, a directory and the end of a name."""

    def __init__(self, events):
        super().__init__(daemon=True)
        libc = ctypes.CDLL(None)
        self.fd = libc.inotify_init1(os.O_CLOEXEC)
        self.disarmed = os.eventfd(0)
        self.awaited = []
        for verb, directory, suffix in events:
            watch = libc.inotify_add_watch(self.fd, directory.encode(), EVENTS[verb])
            if watch < 0:
                raise OSError("cannot watch " + directory)
            self.awaited.append((watch, suffix.encode()))

    def run(self):
        with contextlib.suppress(OSError):
            os.nice(-20)  # the agent goes on until the signal arrives

        while self.awaited and select.select([self.fd, self.disarmed], [], [])[0] == [self.fd]:
            data = os.read(self.fd, 65536)
            while data and self.awaited:
                watch, _, _, size = struct.unpack("iIII", data[:16])
                name, data = data[16 : 16 + size].rstrip(b"\0"), data[16 + size :]
                if watch == self.awaited[0][0] and name.endswith(self.awaited[0][1]):
                    del self.awaited[0]
        if not self.awaited:
            kill_agent()


def arm(events):
    global trap
    trap = Trap(events)
    trap.start()


def disarm():
    """Reports whether the agent was killed."""
    os.eventfd_write(trap.disarmed, 1)
    trap.join()
    os.close(trap.fd)
    os.close(trap.disarmed)
    return not trap.awaited


for line in sys.stdin:
    name, *arguments = json.loads(line)
    try:
        reply = {"result": globals()[name](*arguments)}
    except Exception as error:
        reply = {"error": f"{type(error).__name__}: {error}"}
    print(json.dumps(reply), flush=True)
