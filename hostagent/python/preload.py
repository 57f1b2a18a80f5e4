# Runs the first statements of a module once, in a server of its own, whose children run the rest. These statements are
# mostly imports, which can take twenty times as long as the module's work. Python 3.8+.
#
# A statement qualifies if it only computes and reads regular files. A traced trial in a throwaway process finds the first
# one that does not, and exits before that one has any effect. The agent watches the files that were read.

from __future__ import annotations

import __future__
import ast
import contextlib
import grp
import json
import os
import posix
import pwd
import random
import signal
import stat
import sys
import tempfile
import time
from types import BuiltinFunctionType, CodeType, FrameType
from typing import Any, Callable, Iterator, NoReturn

TRIAL_SECONDS = 30
MAX_FILES = 2000

# C modules whose functions change the process or the host, or answer differently the next time.
SYSTEM_MODULES = frozenset('''
posix time pwd grp spwd fcntl select resource syslog termios mmap faulthandler gc readline systemd
_socket _ssl _signal _posixsubprocess _posixshmem _multiprocessing _uuid _ctypes _sqlite3 _dbm _gdbm _curses
'''.split())
# Their functions that do neither. Directory listings are audited, and another host name gets another server.
HARMLESS = frozenset('''
fspath _path_normpath _path_splitroot_ex listdir scandir uname getuid geteuid getgid getegid strerror confstr
'''.split())
# Such functions and methods elsewhere.
SYSTEM_CALLS = frozenset('''
now utcnow today astimezone fromtimestamp random getrandbits getstate start_new_thread start_joinable_thread get_native_id
load_verify_locations load_cert_chain set_default_verify_paths setlocale setprofile settrace input
'''.split())
SYSTEM_EVENTS = ('os.', 'socket.', 'subprocess.', 'ctypes.', 'mmap.', 'sqlite3.', 'fcntl.', 'syslog.', '_thread.')
# What C extensions do cannot be traced. These only transform text.
PURE_EXTENSIONS = frozenset(('yaml._yaml', '_yaml', 'markupsafe._speedups', 'simplejson._speedups'))

KERNEL_DEVICES = frozenset(os.stat(d).st_dev for d in ('/proc/self', '/sys/kernel') if os.path.exists(d))
STDLIB_DIR = os.path.dirname(ast.__file__) + '/'


def in_stdlib(path: str) -> bool:
    return path.startswith((STDLIB_DIR, '<frozen ')) and '-packages' not in path


class Observed:
    """Wraps a function of a path that raises no audit event, such as os.stat."""

    def __init__(self, function: Callable[..., Any], trial: Trial) -> None:
        self.function, self.trial = function, trial

    def __call__(self, path: Any, *args: Any, **options: Any) -> Any:
        self.trial.reads(path)
        of_link = self.function.__name__ in ('lstat', 'readlink') or not options.get('follow_symlinks', True)
        if of_link and not isinstance(path, int):
            self.trial.reads_link(os.fsdecode(path))
        return self.function(path, *args, **options)


class Refused:
    """Wraps a function of the system. The profiler misses calls from C, such as those of map and functools.partial."""

    def __init__(self, function: Callable[..., Any], trial: Trial) -> None:
        self.function, self.trial = function, trial

    def __call__(self, *args: Any, **options: Any) -> Any:
        self.trial.refuse()
        return self.function(*args, **options)


class Trial:
    """Traces this process, and ends it before it does something that every run must do for itself."""

    def __init__(self, constant_dirs: tuple[str, ...]) -> None:
        self.constant_dirs = tuple(d + '/' for d in constant_dirs)
        self.files: dict[str, bool] = {}  # whether each exists
        self.stat, self.lstat = os.stat, os.lstat
        self.basic = sys.modules['ansible.module_utils.basic']

    def begin(self) -> None:
        for name in ('stat', 'lstat', 'access', 'readlink'):
            observed = Observed(getattr(os, name), self)
            setattr(os, name, observed)
            setattr(posix, name, observed)
        for module in (os, time, pwd, grp):
            for name, function in list(vars(module).items()):
                asks = module is not os or name.startswith(('get', 'urandom', 'statvfs'))
                if asks and isinstance(function, BuiltinFunctionType) and name not in HARMLESS:
                    setattr(module, name, Refused(function, self))
        del self.basic._ANSIBLE_ARGS
        self.basic.__getattr__ = self.missing_attribute
        sys.setprofile(self.called)
        sys.addaudithook(self.audited)

    def refuse(self) -> None:
        """Ends the trial, unless a standard module initializes itself: these are made to be forked."""
        frame = sys._getframe()
        while frame.f_code.co_name != '<module>':
            frame = frame.f_back
        if not in_stdlib(frame.f_code.co_filename):
            os._exit(0)

    def missing_attribute(self, name: str) -> NoReturn:
        if name == '_ANSIBLE_ARGS':
            self.refuse()
        raise AttributeError(name)

    def called(self, frame: FrameType, event: str, function: Any) -> None:
        if event == 'call':
            code = frame.f_code
            if code.co_name == '_load_params' or code.co_filename.endswith('/compat/selinux.py'):
                self.refuse()
        elif event == 'c_call' and frame.f_globals is not globals():
            name, owner = function.__name__, function.__self__
            system = (function.__module__ or '').partition('.')[0] in SYSTEM_MODULES and name not in HARMLESS
            system = system or owner is random.seed.__self__  # the shared generator is seeded anew at each fork
            if system or name in SYSTEM_CALLS or owner is sys.__stdin__ or owner is sys.__stdin__.buffer:
                self.refuse()

    def audited(self, event: str, args: tuple[Any, ...]) -> None:
        if event == 'open':
            if args[2] & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
                self.refuse()
            self.reads(args[0])
        elif event in ('os.listdir', 'os.scandir'):
            self.reads(args[0], listed=True, entries=event == 'os.scandir')
        elif event == 'import':
            name, extension = args[:2]
            if extension and not in_stdlib(extension) and name not in PURE_EXTENSIONS:
                self.refuse()
        elif event.startswith(SYSTEM_EVENTS):
            self.refuse()

    def reads_link(self, path: str) -> None:
        """Notes the directory of what is or may become a link. The agent follows links, so it misses a change of the link itself."""
        with contextlib.suppress(OSError):
            if not stat.S_ISLNK(self.lstat(path).st_mode):
                return
        self.reads(os.path.dirname(path), listed=True)

    def reads(self, path: Any, listed: bool = False, entries: bool = False) -> None:
        """Notes a file that is read. With entries, the attributes of the files in a directory count, too."""
        path = '' if path is None or isinstance(path, int) else os.fsdecode(path)
        if not path.startswith('/') or not path.isprintable() or len(self.files) >= MAX_FILES:
            return self.refuse()
        normal = os.path.normpath(path).rstrip('/') + '/'
        if normal.startswith(('/proc/', '/sys/', '/dev/')):
            return self.refuse()
        if normal.startswith(self.constant_dirs) or in_stdlib(normal) or '/__pycache__/' in normal:
            return None
        if not listed and any(d.startswith(normal) for d in self.constant_dirs):
            return None  # on the way to the module's own files
        try:
            info = self.stat(path)
        except OSError:
            info = None
        # A link may lead to a file of the kernel, as /etc/mtab does.
        if info and not stat.S_ISDIR(info.st_mode) and (not stat.S_ISREG(info.st_mode) or info.st_dev in KERNEL_DEVICES):
            return self.refuse()
        self.files[(path.rstrip('/') or '/.') + '/' * entries] = info is not None
        return None


def compile_part(statements: list[ast.stmt], whole: CodeType, first: bool) -> CodeType:
    """Compiles some statements of a module as they are compiled within it."""
    if not first and isinstance(statements[0], ast.Expr):  # must not become the docstring
        statements = [ast.copy_location(ast.Pass(), statements[0])] + statements
    flags = whole.co_flags & __future__.annotations.compiler_flag
    return compile(ast.Module(statements, []), whole.co_filename, 'exec', flags, dont_inherit=True)


def run_trial(parts: list[CodeType], namespace: dict[str, Any], constant_dirs: tuple[str, ...], report: int) -> NoReturn:
    """Writes a line with the newly read files after each statement that qualifies."""
    try:
        signal.alarm(TRIAL_SECONDS)
        null = os.open(os.devnull, os.O_WRONLY)
        os.dup2(null, 1)
        os.dup2(null, 2)
        trial, reported = Trial(constant_dirs), 0
        trial.reads('/etc/localtime')  # time.timezone and time.tzname are read without a call
        trial.begin()
        for part in parts:
            exec(part, namespace)
            os.write(report, json.dumps(list(trial.files.items())[reported:]).encode() + b'\n')
            reported = len(trial.files)
    finally:
        os._exit(0)


def qualify(parts: list[CodeType], namespace: dict[str, Any], constant_dirs: tuple[str, ...]) -> tuple[int, dict[str, bool]]:
    """Returns how many statements qualify, and the files that they read."""
    reader, writer = os.pipe()
    pid = os.fork()
    if not pid:
        run_trial(parts, namespace, constant_dirs, writer)
    os.close(writer)
    with open(reader, 'rb') as lines:
        reports = [json.loads(line) for line in lines]
    os.waitpid(pid, 0)
    return len(reports), dict(pair for report in reports for pair in report)


@contextlib.contextmanager
def reseeding() -> Iterator[None]:
    """Generators of random numbers that the system seeds meanwhile are seeded again in each child."""
    seed, unseeded = random.Random.seed, {}

    def noting(self: random.Random, a: Any = None, version: int = 2) -> None:
        unseeded[self] = a is None
        seed(self, a, version)

    random.Random.seed = noting
    yield
    random.Random.seed = seed
    for generator in filter(unseeded.get, unseeded):
        os.register_at_fork(after_in_child=generator.seed)


def memory_file() -> int:
    if hasattr(os, 'memfd_create'):  # builds for an old C library, such as conda's, lack it
        return os.memfd_create('output')
    with tempfile.TemporaryFile(dir='/dev/shm') as file:
        return os.dup(file.fileno())


def run_captured(parts: list[CodeType], namespace: dict[str, Any]) -> list[bytes]:
    """Runs statements and returns their standard output and error."""
    for fd in (1, 2):
        capture = memory_file()
        os.dup2(capture, fd)
        os.close(capture)
    descriptors = os.listdir('/proc/self/fd')
    for part in parts:
        exec(part, namespace)
    if os.listdir('/proc/self/fd') != descriptors:
        raise RuntimeError('an import left a file open, and child processes would share its position')
    sys.__stdout__.flush()
    sys.__stderr__.flush()
    return [os.pread(fd, os.fstat(fd).st_size, 0) for fd in (1, 2)]


def preload(path: str, whole: CodeType, namespace: dict[str, Any], constant_dirs: tuple[str, ...]) -> tuple[CodeType, list[bytes], dict[str, bool]]:
    """Runs the statements that qualify. Returns the code of the others, the output so far, and the files to watch."""
    with open(path, 'rb') as source:
        body = ast.parse(source.read()).body
    parts = [compile_part([statement], whole, not n) for n, statement in enumerate(body[:-1])]
    imported, no_bytecode = len(sys.modules), sys.dont_write_bytecode
    sys.dont_write_bytecode = True
    count, files = qualify(parts, namespace, constant_dirs)
    with reseeding():
        output = run_captured(parts[:count], namespace)
    sys.dont_write_bytecode = no_bytecode
    if len(sys.modules) == imported:
        raise RuntimeError('no import can be preloaded')
    return compile_part(body[count:], whole, False), output, files
