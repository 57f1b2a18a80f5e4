# Stops an action plugin before it changes a host, in a plan or a strict check. See
# controller/engine/task/readonly.go. It is no sandbox: a plugin can still use the network.
import contextlib
import os
import shlex
import sys
from collections.abc import Callable, Iterator
from typing import Any

# The methods of ActionBase whose commands only read, or create the temporary directory.
HARMLESS_METHODS = ("_make_tmp_path", "_remote_expand_user", "_remote_file_exists")
# The audit events that start a program, with the position of its arguments.
PROGRAM_EVENTS = {"subprocess.Popen": 1, "os.exec": 1, "os.posix_spawn": 1, "os.spawn": 2, "os.system": 0}
# The audit events that change files, with the positions of their paths.
FILE_EVENTS = {
    "open": (0,), "os.chmod": (0,), "os.chown": (0,), "os.link": (1,), "os.mkdir": (0,), "os.remove": (0,), "os.rename": (0, 1),
    "os.rmdir": (0,), "os.symlink": (1,), "os.truncate": (0,), "os.utime": (0,), "shutil.rmtree": (0,),
}


class NotAdmitted(BaseException):
    """Ends an action plugin. Plugins do not catch it."""


class ReadOnlyGate:
    """Asks the controller before an action plugin does something that may be a change."""

    def __init__(self) -> None:
        self.admit: Callable[[str], bool] | None = None  # None while changes are allowed
        self.local = False  # the controller is the host of the task
        self.temporary: list[str] = []  # files and directories that the plugin may write
        self.hooked = False

    def close(self, admit: Callable[[str], bool], local: bool, temporary: str) -> None:
        """Begins to check what the running plugin does."""
        if not self.hooked:
            sys.addaudithook(self.audit)
            self.hooked = True
        self.admit, self.local, self.temporary = admit, local, [temporary, os.devnull]

    def open(self) -> None:
        self.admit = None

    @contextlib.contextmanager
    def opened(self) -> Iterator[None]:
        """Suspends the checks, for a command or module that has passed them."""
        admit, self.admit = self.admit, None
        try:
            yield
        finally:
            self.admit = admit

    def change(self, command: str = "") -> None:
        """Raises NotAdmitted unless the plugin may run a command, or make another change."""
        if self.admit and not self.exempt() and not self.admit(command):
            raise NotAdmitted

    def write(self, path: Any) -> None:
        """Is change for a file. Temporary files are no change."""
        if not self.admit or isinstance(path, int):
            return
        name = os.path.abspath(os.fsdecode(path))
        if not any(name == allowed or name.startswith(allowed + "/") for allowed in self.temporary):
            self.change()

    def command(self, command: str, directory: str | None) -> None:
        """Is change for a command on the host. directory is the temporary one of the action there."""
        if not self.admit:
            return
        self.allow(directory)
        frame: Any = sys._getframe(2)
        while frame.f_globals.get("__name__") == "ansible.plugins.action":
            if frame.f_code.co_name == "_remove_tmp_path":
                return self.write(frame.f_locals["tmp_path"])
            if frame.f_code.co_name == "_remote_chmod":
                for path in frame.f_locals["paths"]:
                    self.write(path)
                return None
            frame = frame.f_back
        return self.change(command)

    def allow(self, path: str | None) -> None:
        """Lets the plugin write a temporary file or directory."""
        if self.admit and path and os.path.abspath(path) not in self.temporary:
            self.temporary.append(os.path.abspath(path))

    def exempt(self) -> bool:
        """Reports whether the caller is Python, ansible-core or a template, rather than the plugin."""
        frame: Any = sys._getframe(1)
        while frame:
            module, function = frame.f_globals.get("__name__") or "", frame.f_code.co_name
            if module == "ansible.plugins.action" and function in HARMLESS_METHODS:
                return True
            if module == "tempfile" or function.startswith("_rmtree_safe_fd"):  # the event of rmtree has the whole path
                return True
            if module.startswith("importlib._bootstrap") or ".plugins.lookup." in module or ".plugins.filter." in module:
                return True
            frame = frame.f_back
        return False

    def audit(self, event: str, args: tuple[Any, ...]) -> None:
        """Sees the programs that the plugin starts itself, and its writes where the controller is the host."""
        if not self.admit:
            return
        if event in ("tempfile.mkstemp", "tempfile.mkdtemp"):
            self.allow(os.fsdecode(args[0]))
        elif event in PROGRAM_EVENTS:
            self.change(command_line(args[PROGRAM_EVENTS[event]]))
        elif event in FILE_EVENTS and self.local:
            only_reads = event == "open" and not args[2] & (os.O_WRONLY | os.O_RDWR | os.O_CREAT)
            exists = event == "os.mkdir" and os.path.isdir(args[0])
            if not only_reads and not exists:
                for position in FILE_EVENTS[event]:
                    self.write(args[position])


def is_within(path: Any, directory: str | None) -> bool:
    """Reports whether a path is a directory or lies below it."""
    return bool(directory) and (os.path.normpath(os.fsdecode(path)) + "/").startswith(os.path.normpath(directory or "") + "/")


def is_scratch_command(frame: Any, directory: str | None) -> bool:
    """Reports whether ActionBase, running in a frame, only reads or manages the temporary directory of its action."""
    while frame.f_globals.get("__name__") == "ansible.plugins.action":
        method = frame.f_code.co_name
        if method in HARMLESS_METHODS:
            return True
        if method == "_remove_tmp_path":
            return is_within(frame.f_locals["tmp_path"], directory)
        if method == "_remote_chmod":
            return all(is_within(path, directory) for path in frame.f_locals["paths"])
        frame = frame.f_back
    return False


def command_line(arguments: Any) -> str:
    """Returns the shell command for the arguments of a program."""
    if isinstance(arguments, str | bytes):
        return os.fsdecode(arguments)
    words = [os.fsdecode(word) for word in arguments]
    return words[2] if len(words) == 3 and words[:2] == ["/bin/sh", "-c"] else shlex.join(words)


gate = ReadOnlyGate()
