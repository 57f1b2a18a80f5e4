"""Has a warm process (warm.py) fork in place of this new interpreter, which then only passes on signals and the exit status.

A fork gets the descriptors, the environment, the directory and the process group of this process. Everything else must
already be the same, so it selects the warm process. Every start runs this file, so it imports only modules in C.
"""

import sys

STARTUP_MODULES = sorted(sys.modules)  # before the imports add to them

import _locale  # noqa: E402
import _signal  # type: ignore[import-not-found]  # noqa: E402
import _socket  # noqa: E402
import marshal  # noqa: E402
import os  # noqa: E402
import select  # noqa: E402
import zlib  # noqa: E402

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, NoReturn

MAX_WARM_PROCESSES = 8
MAX_DESCRIPTORS = 200  # the kernel passes 253 at a time
MAX_MESSAGE = 16 << 20
TIMEOUT = 10  # seconds for an answer of the warm process, which may have to import first
SOCKET_PREFIX = "pool-python-"

# The whole environment of a warm process: what the interpreter and C libraries read when they load.
# These are no prefixes, because LD_API_KEY and LANGCHAIN_API_KEY are secrets.
STARTUP_VARIABLES = frozenset(
    b"""CRYPTOGRAPHY_OPENSSL_NO_LEGACY GCONV_PATH GLIBC_TUNABLES HOME LANG LC_ALL LC_CTYPE LD_LIBRARY_PATH LD_PRELOAD LOCPATH
    OPENSSL_CONF OPENSSL_ENGINES OPENSSL_FIPS OPENSSL_FORCE_FIPS_MODE OPENSSL_MODULES PYTHONCOERCECLOCALE PYTHONDONTWRITEBYTECODE
    PYTHONFAULTHANDLER PYTHONHASHSEED PYTHONHOME PYTHONMALLOC PYTHONNOUSERSITE PYTHONOPTIMIZE PYTHONPATH PYTHONPYCACHEPREFIX
    PYTHONSAFEPATH PYTHONUSERBASE PYTHONUTF8 PYTHONWARNINGS SETUPTOOLS_USE_DISTUTILS""".split()
)
# The lines of /proc/PID/status that a fork inherits.
INHERITED_STATUS = (
    b"Umask", b"Uid", b"Gid", b"Groups", b"SigBlk", b"SigIgn", b"Cap", b"NoNewPrivs", b"Seccomp", b"Speculation", b"THP", b"TracerPid",
    b"Cpus_allowed", b"Mems_allowed",
)  # fmt: skip
# Startup code of packaging tools and distributions. It only extends imports or reports crashes.
INERT_STARTUP = ("__main__", "__editable__", "_distutils_hack", "_virtualenv", "apport_python_hook")
# The signals by which the controller addresses the fork alone. See process.signal in warm.go.
ADDRESSED = {_signal.SIGUSR1: _signal.SIGKILL, _signal.SIGUSR2: _signal.SIGTERM}


def proc_file(process: object, name: str) -> bytes:
    try:
        with open(f"/proc/{process}/{name}", "rb") as file:
            return file.read()
    except OSError:  # the kernel lacks the feature
        return b""


def stat_fields(process: object) -> list[bytes]:
    """Returns /proc/PID/stat. The indexes are the numbers in proc(5)."""
    return [b"", b"", b"", *proc_file(process, "stat").rpartition(b")")[2].split()]


def terminal(process: object = "self") -> tuple[bytes, bytes] | None:
    """Returns the session and its controlling terminal, or None without a terminal."""
    session, device = stat_fields(process)[6:8]
    return None if device == b"0" else (session, device)


def process_state(process: object) -> list[object]:
    """Returns what a fork inherits and cannot change, as far as another process can see it."""
    base, stat = f"/proc/{process}", stat_fields(process)
    root = os.stat(base + "/root")
    return [
        [line for line in proc_file(process, "status").splitlines() if line.startswith(INHERITED_STATUS)],
        [proc_file(process, name) for name in ("limits", "cgroup", "attr/current", "loginuid", "sessionid", "oom_score_adj")],
        [os.readlink(f"{base}/ns/{name}") for name in sorted(os.listdir(base + "/ns"))],
        (root.st_dev, root.st_ino),
        (stat[19], stat[40], stat[41]),  # the priorities and the scheduling policy
        terminal(process),
    ]


def startup_environment() -> dict[bytes, bytes]:
    """It does not read os.environ, where Python has already replaced the C locale."""
    pairs = (entry.partition(b"=") for entry in proc_file("self", "environ").split(b"\0"))
    return {name: text for name, _, text in sorted(pairs) if name in STARTUP_VARIABLES}


def interpreter_state() -> list[object]:
    """Returns the rest of what must be the same: how this interpreter started."""
    program = os.stat("/proc/self/exe")
    return [
        (sys.executable, sys.orig_argv, sys.version, program.st_dev, program.st_ino),
        (tuple(sys.flags), sys.warnoptions, list(sys.path), STARTUP_MODULES),
        (sys.getfilesystemencoding(), _locale.setlocale(_locale.LC_CTYPE)),
        startup_environment(),
        proc_file("self", "personality"),
    ]


def own_state(identity: str) -> list[object]:
    """Returns what selects a warm process. identity is the controller's part."""
    return [identity, process_state("self"), interpreter_state()]


def is_inert(name: str) -> bool:
    """Reports whether a module that the start of Python imported can have no effect that depends on the run."""
    module = sys.modules[name]
    if name.partition(".")[0] in sys.stdlib_module_names or name.startswith(INERT_STARTUP):
        return True
    if name == "sitecustomize":  # Debian's
        return set(module.__loader__.get_code(name).co_names) <= {"apport_python_hook", "ImportError", "install"}  # type: ignore[union-attr]
    return getattr(module, "__file__", None) is None  # a namespace package


def can_be_replaced() -> bool:
    """Reports whether the states above describe this process completely."""
    status = proc_file("self", "status")
    unconfined = b"NoNewPrivs:\t0\n" in status  # the rules of Landlock and seccomp cannot be read
    untraced = b"TracerPid:\t0\n" in status
    group_visible = not terminal() or (os.getsid(0) > 0 and os.getpgrp() > 0)  # they are 0 outside the PID namespace
    return unconfined and untraced and group_visible and all(map(is_inert, STARTUP_MODULES))


def peer(connection: _socket.socket) -> tuple[int, int]:
    """Returns the process and the user at the other end."""
    credentials = memoryview(connection.getsockopt(_socket.SOL_SOCKET, _socket.SO_PEERCRED, 12)).cast("I")
    return credentials[0], credentials[1]


def send(connection: _socket.socket, message: "Any") -> None:
    data = marshal.dumps(message)
    connection.sendall(len(data).to_bytes(4, "big") + data, _socket.MSG_NOSIGNAL)


def receive(connection: _socket.socket) -> "Any":
    def take(size: int) -> bytes:
        data = b""
        while len(data) < size <= MAX_MESSAGE and (more := connection.recv(size - len(data))):
            data += more
        if len(data) < size:
            raise ConnectionError("the message is incomplete")
        return data

    return marshal.loads(take(int.from_bytes(take(4), "big")))


def open_descriptors() -> list[int]:
    listed = os.listdir("/proc/self/fd")
    return [int(name) for name in listed if os.path.lexists("/proc/self/fd/" + name)]  # one was the listing's


def remove(path: str) -> None:
    try:
        os.unlink(path)
    except FileNotFoundError:  # another process was quicker
        pass


def start_warm_process(listener: _socket.socket, program: str) -> None:
    """Starts a new interpreter that has nothing of this run. With a terminal it stays in the session, which no fork can join."""
    source, writer = os.pipe()
    if os.fork() == 0:
        try:
            if terminal():
                os.setpgid(0, 0)
            else:
                os.setsid()
            null = os.open(os.devnull, os.O_WRONLY)
            for number, descriptor in enumerate((source, null, null, listener.fileno())):
                os.dup2(descriptor, number)
            for descriptor in open_descriptors():
                if descriptor > 3:
                    os.close(descriptor)
            os.execve(sys.executable, sys.orig_argv, startup_environment())
        finally:
            os._exit(1)
    os.close(source)
    with open(writer, "wb") as pipe:
        pipe.write(program.encode())


def create_socket(directory: str, name: str, program: str) -> None:
    """Starts a warm process, unless another command is quicker. Those that were not used for the longest time end."""
    listener, draft = _socket.socket(_socket.AF_UNIX), f"{directory}/{SOCKET_PREFIX}{os.urandom(8).hex()}.sock"
    try:
        os.fchmod(listener.fileno(), 0o600)
        listener.bind(draft)
        listener.listen(128)
        os.link(draft, f"{directory}/{name}")  # so a socket that refuses connections is always an abandoned one
        start_warm_process(listener, program)
    except FileExistsError:
        return
    finally:
        listener.close()
        remove(draft)

    sockets = [f"{directory}/{entry}" for entry in os.listdir(directory) if entry.startswith(SOCKET_PREFIX)]
    for path in sorted(sockets, key=os.path.getmtime)[:-MAX_WARM_PROCESSES]:
        remove(path)


def socket_name(state: object) -> str:
    """Two states with one name only cost time, because the greeting has the whole state."""
    return f"{SOCKET_PREFIX}{zlib.crc32(ascii(state).encode()):08x}.sock"


def connect(connection: _socket.socket, state_dir: bytes, name: str, program: str) -> None:
    descriptor = os.open(state_dir, os.O_PATH)
    directory = f"/proc/self/fd/{descriptor}"  # the address of a socket has at most 107 bytes
    try:
        error = connection.connect_ex(f"{directory}/{name}")
        if isinstance(OSError(error, ""), ConnectionRefusedError):
            remove(f"{directory}/{name}")
        if error:
            create_socket(directory, name, program)
            connection.connect(f"{directory}/{name}")
        os.utime(f"{directory}/{name}")
    finally:
        os.close(descriptor)


def pass_signals_to(pid: int) -> None:
    """With a terminal, the fork is in this process's group and gets its signals. Without one, it leads a group of its own."""

    def forward(number: int, frame: object) -> None:
        try:
            if number in ADDRESSED:
                os.kill(pid, ADDRESSED[number])
            else:
                os.killpg(pid, number)
        except ProcessLookupError:
            pass

    for number in _signal.SIGHUP, _signal.SIGINT, _signal.SIGQUIT, _signal.SIGTERM, *ADDRESSED:
        _signal.signal(number, forward)


def end_like(connection: _socket.socket, fork: int) -> "NoReturn":
    """Waits for the process of the descriptor fork, and ends in the same way."""
    waiting = select.poll()
    waiting.register(fork, select.POLLIN)
    waiting.poll()
    connection.settimeout(TIMEOUT)
    try:
        code = receive(connection)
    except OSError:  # the warm process was killed, which its forks survive
        code = 1
    if code < 0:
        import resource

        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        if -code != _signal.SIGKILL:
            _signal.signal(-code, _signal.SIG_DFL)
        os.kill(os.getpid(), -code)
    os._exit(code)


def stand_in(state_dir: bytes, identity: str, program: str, source: str) -> None:
    """Has a fork of a warm process run source. It returns only if this process must do so itself.

    program is that of a new warm process.
    """
    opened: list[int] = []
    connection = _socket.socket(_socket.AF_UNIX)
    try:
        inherited = [descriptor for descriptor in open_descriptors() if descriptor != connection.fileno()]
        if len(inherited) > MAX_DESCRIPTORS or not can_be_replaced():
            return
        opened.append(os.open(".", os.O_PATH))
        os.close(os.pidfd_open(os.getpid()))  # it fails before Linux 5.3
        state = own_state(identity)
        connection.settimeout(TIMEOUT)
        connect(connection, state_dir, socket_name(state), program)
        if peer(connection)[1] != os.geteuid():
            return
        pid, their_state, unset = receive(connection)
        if their_state != state or any(name in os.environb for name in unset):
            return
        opened.append(os.pidfd_open(pid))
        connection.settimeout(None)
        hand_over(connection, pid, inherited, opened[0], source)
        end_like(connection, opened[1])
    except (OSError, AttributeError, IndexError):  # the latter two: this Python or kernel lacks a feature
        return
    except KeyboardInterrupt:  # the controller gets one, too
        os._exit(0)
    finally:
        connection.close()
        for descriptor in opened:
            os.close(descriptor)


def hand_over(connection: _socket.socket, pid: int, inherited: list[int], directory: int, source: str) -> None:
    """Gives the fork what this process has of its run. Nothing can be taken back."""
    streams: Any = sys.stdin, sys.stdout, sys.stderr
    modes = [(stream.encoding, stream.errors, stream.line_buffering, stream.write_through) for stream in streams]
    rights = b"".join(descriptor.to_bytes(4, sys.byteorder) for descriptor in (directory, *inherited))
    connection.sendmsg([b"\0"], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, rights)])
    pass_signals_to(pid)
    try:
        send(connection, (inherited, dict(os.environb), modes, os.getpgrp() if terminal() else 0, source))
    except OSError:  # end_like tells how the fork ended
        pass
    for descriptor in inherited:
        os.close(descriptor)
