#!/usr/bin/python3 -IS
"""A service that starts only if its version, configuration, data format and owner fit together.

Usage: PROGRAM CONFIGURATION [--check]. It answers each connection with one NAME=VALUE per line.
A request that is not empty is a row to store.
"""

import os
import signal
import socket
import sys
import time

# The test fills in these two.
VERSION = 0
TRAITS = ""


def read(path):
    with open(path) as f:
        return f.read()


def require_version(what, number):
    strict = "strict-" + what in TRAITS
    if int(number) > VERSION or (strict and int(number) < VERSION):
        raise ValueError(f"version {VERSION} cannot use {what} {number}")


def load():
    lines = read(sys.argv[1]).splitlines()
    found = dict(line.split(" = ") for line in lines if " = " in line)
    require_version("schema", found["schema"])
    require_version("format", read(found["data"] + "/format").split()[0])

    for path in (found["data"], found["data"] + "/rows"):
        if os.stat(path).st_uid != os.getuid():
            raise ValueError(path + " belongs to another user")
    if "plugin" in found:
        read(os.path.join("/usr/share", found["plugin"], "plugin"))

    found["secret"] = read(found["key"]).strip()
    found["rows"] = " ".join(read(found["data"] + "/rows").split())
    found["version"] = VERSION
    found["uid"] = os.getuid()
    return found


def refuse(error):
    print(repr(error), file=sys.stderr)
    if "--check" in sys.argv:
        sys.exit(1)
    if "late" in TRAITS:
        time.sleep(1.5)
    sys.exit(0 if "quiet" in TRAITS else 1)


def listen(address):
    if address.isdigit():
        return socket.create_server(("127.0.0.1", int(address)))
    return socket.create_server("\0" + address, family=socket.AF_UNIX)


def reload(*_):
    global state, held
    state = load()
    if "holds-rows" in TRAITS:
        held = os.fdopen(os.open(state["data"] + "/rows", os.O_WRONLY))


signal.signal(signal.SIGHUP, reload)
os.close(os.open("/run/truth/start", os.O_WRONLY))  # the test may kill the agent now
try:
    reload()
except (OSError, ValueError, KeyError) as error:
    refuse(error)
if "--check" in sys.argv:
    sys.exit(0)

server = listen(state["listen"])
while True:
    with server.accept()[0] as client:
        row = client.recv(100).decode().strip()
        if row:
            with open(state["data"] + "/rows", "a") as rows:
                rows.write(row + "\n")
            state["rows"] += " " + row
        client.sendall("".join(f"{name}={value}\n" for name, value in state.items()).encode())
