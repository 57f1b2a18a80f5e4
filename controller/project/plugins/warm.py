"""A process that outlives runs, and forks for each new interpreter that asks it to (standin.py).

It has imported the part of ansible-core that reads no settings. It never reads a request: only the fork does, which then
imports the rest. So it has no run's settings, environment or secrets. Its socket is descriptor 3.
"""

import contextlib
import ctypes.util
import fcntl
import gc
import importlib
import io
import multiprocessing.process
import os
import select
import signal
import socket
import sys
import time
from importlib.machinery import SourceFileLoader
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:  # warm.go joins the files
    from controller.project.plugins.standin import (
        MAX_DESCRIPTORS,
        STARTUP_VARIABLES,
        peer,
        process_state,
        receive,
        remove,
        send,
        socket_name,
        terminal,
    )

SWEEP_MILLISECONDS = 1000
# ansible-core's commands import all of these, and none of them imports ansible.constants.
PRELOADED = """jinja2 jinja2.nativetypes jinja2.sandbox yaml ansible.config.manager ansible.context
ansible.module_utils.common.collections ansible.module_utils.common.process ansible.module_utils.common.sys_info
ansible.module_utils.common.text.formatters ansible.module_utils.common.warnings ansible.module_utils.errors
ansible.module_utils.compat.version ansible.module_utils.json_utils ansible.parsing.splitter
ansible.parsing.utils.addresses ansible.utils.collection_loader ansible.utils.fqcn ansible.utils.multiprocessing
cryptography.hazmat.backends.openssl cryptography.hazmat.primitives.ciphers cryptography.hazmat.primitives.hmac
cryptography.hazmat.primitives.kdf.pbkdf2 cryptography.hazmat.primitives.padding packaging.specifiers
argparse curses difflib email.parser getpass glob importlib.metadata logging multiprocessing.popen_fork multiprocessing.queues queue
runpy secrets syslog tarfile tty uuid zipfile""".split()
# Tells the controller that signals for the helper go through the process that it has started.
STAND_IN_FRAME = b'{"stand_in": true}'


def stamp(path: str) -> object:
    """Returns a value that changes when a file does, or the names in a directory."""
    try:
        if os.path.isdir(path):
            return set(os.listdir(path)) - {"__pycache__"}
        status = os.stat(path)
    except OSError:
        return None
    return status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


class Imports:
    """The modules of the warm process, and what they depend on."""

    def __init__(self) -> None:
        self.stamps: dict[str, object] = {}
        self.unset: set[bytes] = set()  # variables that were read and that this process does not get
        self.usable = False

    def note(self, path: object) -> None:
        if isinstance(path, str) and path not in self.stamps:
            self.stamps[path] = stamp(path)

    def outdated(self) -> bool:
        return any(stamp(path) != before for path, before in self.stamps.items())

    def load(self, core_path: str) -> None:
        """Imports the modules. core_path is the directory of the package ansible, unless Python finds it."""
        if core_path:
            sys.path.insert(0, core_path)
        for directory in sys.path:
            self.note(directory)
        with contextlib.suppress(Exception), self._recording():  # a new interpreter reports the error
            for name in PRELOADED:
                self._load(name)
            self.usable = True
        if core_path:
            sys.path.remove(core_path)

        for module in list(sys.modules.values()):
            self.note(getattr(module, "__dict__", {}).get("__file__"))
        with open("/proc/self/maps", errors="surrogateescape") as maps:  # shared libraries
            for line in maps:
                _, slash, path = line.rstrip("\n").partition("/")
                self.note(slash + path or None)
        for directory in filter(os.path.isdir, sys.path):
            for entry in os.listdir(directory):
                self.note(os.path.join(directory, entry) if entry.endswith(".pth") else None)

    @staticmethod
    def _load(name: str) -> None:
        try:
            importlib.import_module(name)
        except ModuleNotFoundError as error:
            if not f"{name}.".startswith(f"{error.name}."):  # else this installation does not have it
                raise

    @contextlib.contextmanager
    def _recording(self) -> Any:
        """Notes each variable that is read, and each file before it is read. An import of the settings fails."""
        environment: Any = type(os.environ)
        loader: Any = SourceFileLoader
        get_variable, get_code = environment.__getitem__, loader.get_code

        def noting_variable(variables: object, name: Any) -> Any:
            self.unset |= {os.fsencode(name)} - STARTUP_VARIABLES
            return get_variable(variables, name)

        def noting_code(source: SourceFileLoader, name: str) -> Any:
            self.note(source.path)
            return get_code(source, name)

        environment.__getitem__, loader.get_code = noting_variable, noting_code
        sys.modules["ansible.constants"] = None  # type: ignore[assignment]
        try:
            yield
        finally:
            environment.__getitem__, loader.get_code = get_variable, get_code
            del sys.modules["ansible.constants"]


def remember_c_library() -> None:
    """ansible-core asks for it on import, which starts ldconfig."""
    find, found = ctypes.util.find_library, ctypes.util.find_library("c")
    ctypes.util.find_library = lambda name: found if found and name == "c" else find(name)


def take_descriptors(connection: socket.socket, received: list[int], numbers: list[int]) -> None:
    """Gives the received descriptors the numbers that they have in the stand-in."""
    connection.close()
    moved = [fcntl.fcntl(descriptor, fcntl.F_DUPFD, max(*numbers, *received) + 1) for descriptor in received]
    for descriptor in received:
        os.close(descriptor)
    for descriptor, number in zip(moved, numbers, strict=True):
        os.dup2(descriptor, number)
        os.close(descriptor)


def reopen_streams(modes: list[tuple[str, str, bool, bool]]) -> None:
    """Initializes the standard streams again, because each remembers what kind of file it had."""
    streams: Any = sys.stdin, sys.stdout, sys.stderr
    for number, (stream, (encoding, errors, by_line, unbuffered)) in enumerate(zip(streams, modes, strict=True)):
        raw = io.FileIO(number, "wb" if number else "rb", closefd=False)
        raw.name = stream.name
        buffer = io.BufferedReader(raw) if number == 0 else raw if unbuffered else io.BufferedWriter(raw)
        stream.__init__(buffer, encoding, errors, "\n", by_line, unbuffered)


def take_over(connection: socket.socket, state: object, unset: set[bytes]) -> str:
    """Takes the place of the stand-in in a new fork, and returns the source to run."""
    try:
        send(connection, (os.getpid(), state, unset))
        received = socket.recv_fds(connection, 1, MAX_DESCRIPTORS + 1)[1]
        numbers, environment, modes, group, source = receive(connection)
    except OSError:  # the stand-in has declined
        os._exit(0)
    os.fchdir(received[0])
    os.close(received[0])
    take_descriptors(connection, received[1:], numbers)
    reopen_streams(modes)
    os.setpgid(0, group)

    os.environb.clear()
    os.environb.update({name: text for name, text in environment.items() if name})
    time.tzset()
    importlib.invalidate_caches()
    multiprocessing.current_process().authkey = os.urandom(32)
    os.write(4, len(STAND_IN_FRAME).to_bytes(4, "big") + STAND_IN_FRAME)
    return str(source)


class Server:
    """Forks for stand-ins, and tells each how its fork has ended."""

    def __init__(self, state_dir: bytes, state: list[object], imports: Imports, listener: socket.socket, idle: float) -> None:
        self.state, self.imports, self.idle = state, imports, idle
        self.listener: socket.socket | None = listener
        self.path = os.path.join(os.fsdecode(state_dir), socket_name(state))
        self.file, self.terminal = self._socket_file(), terminal()
        self.forks: dict[int, tuple[int, socket.socket]] = {}  # by a descriptor of the process: its ID and its stand-in
        self.used = time.monotonic()

    def _socket_file(self) -> int | None:
        try:
            return os.stat(self.path).st_ino
        except OSError:
            return None

    def _wanted(self) -> bool:
        """The terminal is lost when its shell exits."""
        recent = bool(self.forks) or time.monotonic() - self.used < self.idle
        return recent and self.file is not None and self._socket_file() == self.file and terminal() == self.terminal

    def _retire(self, listener: socket.socket) -> None:
        """Takes no more requests. Those that wait are refused, and their interpreters go on by themselves."""
        if self._socket_file() == self.file:
            remove(self.path)
        listener.close()
        self.listener = None

    def serve(self) -> str:
        """Returns only in a fork, with the source to run."""
        self.used = time.monotonic()  # On a busy machine, the imports can take longer than the idle time.
        while self.listener or self.forks:
            ready = self._wait()
            for descriptor, (pid, connection) in list(self.forks.items()):
                if descriptor in ready:
                    self._report(descriptor)
                elif connection.fileno() in ready:
                    self._kill(pid, connection)

            listener = self.listener
            if listener is None:
                continue
            asked = listener.fileno() in ready
            if not self._wanted() or (asked and self.imports.outdated()):
                self._retire(listener)
            elif asked and (forked := self._accept(listener)):
                return take_over(forked, self.state, self.imports.unset)
        os._exit(0)

    def _wait(self) -> set[int]:
        waiting = select.poll()
        if self.listener:
            waiting.register(self.listener, select.POLLIN)
        for descriptor, (_, connection) in self.forks.items():
            waiting.register(descriptor, select.POLLIN)
            if connection.fileno() >= 0:
                waiting.register(connection, select.POLLRDHUP)
        return {descriptor for descriptor, _ in waiting.poll(SWEEP_MILLISECONDS)}

    def _accept(self, listener: socket.socket) -> socket.socket | None:
        """Forks for the next stand-in. It returns the connection in the fork, and None in this process."""
        connection = listener.accept()[0]
        if not self._admits(connection):
            connection.close()
            return None
        if pid := os.fork():
            self.forks[os.pidfd_open(pid)] = pid, connection
            return None
        listener.close()
        for descriptor, (_, other) in self.forks.items():
            os.close(descriptor)
            other.close()
        return connection

    def _admits(self, connection: socket.socket) -> bool:
        """A process of the same user must not leave its sandbox through a fork."""
        pid, user = peer(connection)
        try:
            return self.imports.usable and user == os.geteuid() and process_state(pid) == process_state("self")
        except (OSError, IndexError):  # it has ended, or is in another PID namespace
            return False

    def _report(self, descriptor: int) -> None:
        pid, connection = self.forks.pop(descriptor)
        os.close(descriptor)
        with connection, contextlib.suppress(OSError):  # the stand-in may be gone
            send(connection, os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
        self.used = time.monotonic()

    @staticmethod
    def _kill(pid: int, connection: socket.socket) -> None:
        """The stand-in was killed, usually with its run's process group. A group that the fork leads replaces that one."""
        connection.close()
        os.kill(pid, signal.SIGKILL)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGKILL)


def serve(state_dir: bytes, state: list[object], core_path: str, idle: float) -> str:
    """Runs the warm process. It returns only in a fork, with the source to run."""
    listener, imports = socket.socket(fileno=3), Imports()
    listener.set_inheritable(False)
    server = Server(state_dir, state, imports, listener, idle)
    os.chdir("/")
    if server.file is not None:  # else it did not start like the stand-in, and ends at once
        imports.load(core_path)
        remember_c_library()
    gc.freeze()
    return server.serve()
