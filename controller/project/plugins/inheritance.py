# Plugins that need what a callback has left in a module that both import, as ARA's actions need
# the client of its callback. See inheritance.go.
import ast
import importlib.util
import inspect
import os
import signal
import socket
import sys
import threading
from collections.abc import Iterable
from typing import Any, NoReturn

# The descriptors of each process of the controller: frames in, frames out, and sockets for forks.
FRAMES_IN, FRAMES_OUT, CONTROL = 3, 4, 5


def imported_modules(path: str) -> list[list[str]]:
    """Lists the imports of a plugin's file, without those of Python and of ansible-core.

    Each is a list of the modules that it may mean, because `from a import b` means a.b or else a.
    """
    _, found, below = os.path.dirname(path).rpartition("/ansible_collections/")
    package = "ansible_collections." + below.replace("/", ".") if found else ""
    with open(path, "rb") as file:
        tree = ast.parse(file.read())

    imports: list[list[str]] = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            imports += [[alias.name] for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and (package or not node.level):
            module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            imports += [[f"{module}.{alias.name}", module] for alias in node.names]
    common = {"ansible", *sys.stdlib_module_names}
    return [names for names in imports if names[0].partition(".")[0] not in common]


def own_modules(callbacks: Iterable[object]) -> list[str]:
    """Lists the modules that callbacks have imported, except other people's libraries."""
    own = []
    for callback in callbacks:
        try:
            path = inspect.getfile(type(callback))
            imports = imported_modules(path)
        except (ImportError, OSError, SyntaxError, TypeError, ValueError):  # its class may have no source
            continue
        for names in imports:
            name = next((name for name in names if name in sys.modules), "")
            site, installed, below = str(getattr(sys.modules.get(name), "__file__", "")).rpartition("-packages/")
            if name and (not installed or path.startswith(site + installed + below.partition("/")[0])):
                own.append(name)
    return own


def fork_helper(source: str, names: dict[str, Any]) -> None:
    """Forks the process of callbacks. The fork runs the source of a helper, with the given globals."""
    with socket.socket(fileno=os.dup(CONTROL)) as control:
        frames, forks = socket.recv_fds(control, 1, 2)[1]
    try:
        pid = os.fork()
        if pid == 0:
            become_helper(source, names, frames, forks)
        os.write(frames, pid.to_bytes(4, "big"))
        threading.Thread(target=os.waitpid, args=(pid, 0), daemon=True).start()
    finally:
        os.close(frames)
        os.close(forks)


def become_helper(source: str, names: dict[str, Any], frames: int, forks: int) -> NoReturn:
    try:
        for old, new in (frames, FRAMES_IN), (frames, FRAMES_OUT), (forks, CONTROL):
            os.dup2(old, new, inheritable=False)
        sys.stdout, sys.stderr = sys.__stdout__, sys.__stderr__
        # A callback's handlers would record an interrupted run once more.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        # The loaders are ready, and a second call would warn.
        vars(sys.modules["ansible.plugins.loader"])["init_plugin_loader"] = lambda paths: None
        main = sys.modules["__main__"] = type(sys)("__main__")  # pickle finds classes there
        vars(main).update(names)
        exec(names["disk_cache"].compile(source, "<stdin>"), vars(main))
    finally:
        os._exit(0)
