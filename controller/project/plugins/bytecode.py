"""Starts a Python process of the controller, and caches what it compiles and parses.

An entry of the cache is valid only for the same input, byte for byte. Python's own byte code is not used for
the plugins of projects, because Python trusts it while the size and the modification time of the source are the same.
"""

import contextlib
import gc
import hashlib
import marshal
import os
import sys
from collections.abc import Callable
from importlib.machinery import SourceFileLoader
from typing import Any

MAX_CACHE_ENTRY = 4 << 20


class DiskCache:
    """Results of pure functions, in at most 4,096 files. Each file is a checksum of inputs and result, then the result."""

    def __init__(self, directory: bytes) -> None:
        self.directory = directory  # empty for no cache
        self.unwatched: Callable[[], Any] = contextlib.nullcontext  # hides the cache's files from the guard

    def get(self, inputs: tuple[object, ...], make: Callable[[], Any]) -> Any:
        """Returns the result of make, which depends only on the interpreter and on inputs: bytes, or values with an exact repr."""
        if not self.directory:
            return make()
        parts = (sys.version, sys.flags.optimize, *inputs)
        key = hashlib.sha256(repr([hashlib.sha256(p).digest() if isinstance(p, bytes) else p for p in parts]).encode()).digest()
        path = os.path.join(self.directory, key.hex()[:3].encode() + b".bin")
        with self.unwatched(), contextlib.suppress(OSError), open(path, "rb") as file:
            checksum, data = file.read(len(key)), file.read(MAX_CACHE_ENTRY)
            if os.fstat(file.fileno()).st_uid == os.geteuid() and checksum == hashlib.sha256(key + data).digest():
                return marshal.loads(data)
        result = make()
        with self.unwatched(), contextlib.suppress(OSError, ValueError):  # ValueError: marshal lacks a type
            self._store(path, key, marshal.dumps(result))
        return result

    def _store(self, path: bytes, key: bytes, data: bytes) -> None:
        if len(data) <= MAX_CACHE_ENTRY:
            os.makedirs(self.directory, 0o700, exist_ok=True)
            with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600), "wb") as file:
                file.write(hashlib.sha256(key + data).digest() + data)  # a reader ignores an incomplete entry

    def compile(self, source: str | bytes, filename: str, mode: str = "exec", flags: int = 0, dont_inherit: bool = True) -> Any:
        """Works like the built-in function."""
        data = source.encode() if isinstance(source, str) else source
        inputs = ("code", isinstance(source, str), data, filename, mode, flags)
        return self.get(inputs, lambda: compile(source, filename, mode, flags, dont_inherit))


def compile_through(cache: DiskCache) -> None:
    """Uses the cache for the plugins of projects, and for modules whose byte code Python cannot store."""
    cached_code, to_code = SourceFileLoader.get_code, SourceFileLoader.source_to_code

    def get_code(self: SourceFileLoader, fullname: str) -> Any:
        if fullname.startswith("ansible.plugins.") and not self.path.startswith(sys.modules["ansible"].__path__[0] + "/"):
            return cache.compile(self.get_data(self.path), self.path)
        return cached_code(self, fullname)

    def source_to_code(self: Any, data: Any, path: Any, *args: Any, **kwargs: Any) -> Any:
        if kwargs or not isinstance(data, bytes) or not sys.dont_write_bytecode and os.access(os.path.dirname(path), os.W_OK):
            return to_code(self, data, path, *args, **kwargs)
        return cache.compile(data, os.fsdecode(path))

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]
    SourceFileLoader.source_to_code = source_to_code  # type: ignore[method-assign]


def imports_done() -> None:
    """Starts the garbage collector, which then skips what the imports created."""
    gc.freeze()
    gc.enable()


def use_cache(directory: str) -> None:
    """Prepares for imports. directory is that of the cache, in hexadecimal."""
    gc.disable()
    cache = globals()["disk_cache"] = DiskCache(bytes.fromhex(directory))
    compile_through(cache)


def boot(source: str) -> None:
    """Runs source, which calls imports_done."""
    exec(globals()["disk_cache"].compile(source, "<stdin>"), globals())
