"""Keeps plugins from their default endpoints. A network namespace does not hide local sockets."""

import sys


def refuse(event: str, args: tuple[object, ...]) -> None:
    if event == "socket.getaddrinfo" and args[0] == "127.0.0.1":  # ansible-core tests the function with it
        return
    if event in ("socket.connect", "socket.sendto", "socket.getaddrinfo", "subprocess.Popen", "os.system"):
        raise PermissionError(f"this test allows no {event}")


sys.addaudithook(refuse)
