# Makes the memory of a busy server cheaper to fork. Most of a short task's processor time goes to the kernel, which
# copies page tables, copies each page that the child writes to, and frees both. Python 3.7+.

from __future__ import annotations

import ctypes
import gc
import os
import re
import sys
import types
import weakref
from typing import Any, Callable, NoReturn

HUGE_PAGE = 2 << 20
MADV_COLLAPSE = 25  # Linux 6.1+
HUGE_PAGE_SETTINGS = '/sys/kernel/mm/transparent_hugepage/'

IMMORTAL = 1 << 31  # the sign bit of a reference count, see PEP 683
# These may hold a task's arguments or environment, which must not stay in memory.
TRANSIENT = frozenset(map(id, (bytes, bytearray, types.FrameType, types.TracebackType, types.GeneratorType)))

collapsed: set[int] = set()
replaced: list[types.CodeType] = []  # kept, so that they leave no gaps


def reference_counts() -> memoryview | None:
    """Returns a view in which id(x) // 4 is the index of x's reference count, if this interpreter's layout is known."""
    known = sys.implementation.name == 'cpython' and (3, 12) <= sys.version_info[:2] <= (3, 14)
    if not known or sys.abiflags or sys.byteorder != 'little' or sys.maxsize < 2**32:
        return None
    counts = memoryview((ctypes.c_char * (1 << 60)).from_address(0)).cast('B').cast('I')
    probe = [object()] * 7
    return counts if counts[id(probe[0]) >> 2] == 7 and counts[id(None) >> 2] & IMMORTAL else None


def class_dicts() -> list[Any]:
    """Returns the attributes of all classes. The garbage collector does not list those of built-in ones."""
    found, todo = {}, [object]
    while todo:
        cls = todo.pop()
        if id(cls) not in found:
            found[id(cls)] = type.__dict__['__dict__'].__get__(cls)
            todo += type.__subclasses__(cls)
    return gc.get_referents(*found.values())


def is_definition(x: Any) -> bool:
    """Whether x is code or a constant. Other objects may have a finalizer, or own an object that has one."""
    cls = type(x)
    if cls is types.FunctionType:
        return not (x.__closure__ or x.__defaults__ or x.__kwdefaults__ or weakref.getweakrefcount(x))
    return cls is str or cls is int or cls is types.CodeType or issubclass(cls, type)


def immortalize(roots: list[Any], third_party: bool) -> None:
    """Stops the reference counting of what is imported, so that a child does not copy a page by reading an object.
    With third_party, more than the standard library and ansible-core is imported, and only definitions qualify."""
    counts = reference_counts()
    if counts is None:
        return
    immortal, passed = counts[id(None) >> 2], set()
    level = [*roots, *sys.modules.values(), *re._cache.values(), *class_dicts()]
    while level:
        owners, unlisted = [], []
        for x in level:
            index = id(x) >> 2
            if counts[index] >= IMMORTAL:
                continue
            cls = type(x)
            if id(cls) in TRANSIENT or index in passed:
                continue
            if third_party and not is_definition(x):
                passed.add(index)
            else:
                counts[index] = immortal
            if cls is types.CodeType:
                unlisted += x.co_consts, x.co_filename, x.co_qualname
            elif cls is dict:
                unlisted += x
            owners.append(x)
        level = gc.get_referents(*owners) + unlisted


def trace(work: Callable[[], None], report: int) -> NoReturn:
    """Reports the ids of the code objects that run at a fork and in work."""
    try:
        found = set()
        sys.setprofile(lambda frame, *unused: found.add(id(frame.f_code)))
        if os.fork():
            os.wait()
        else:
            work()
            with open(report, 'w', encoding='utf-8') as out:
                print(*found, file=out)
    finally:
        os._exit(0)


def executed_code(work: Callable[[], None]) -> set[int]:
    """Traces work in a throwaway process, since tracing changes bytecode. The server reaps that process."""
    reader, writer = os.pipe()
    with open(reader, 'rb') as answer:
        try:
            if not os.fork():
                trace(work, writer)
        finally:
            os.close(writer)
        return set(map(int, answer.read().split()))


def pack_code(work: Callable[[], None], fill: Callable[[], None]) -> None:
    """Moves the server's functions and those of work next to each other. Python writes to the bytecode that it runs."""
    if reference_counts() is None:
        return
    executed = executed_code(work)
    gc.unfreeze()
    functions = [f for f in gc.get_objects() if type(f) is types.FunctionType
                 and (id(f.__code__) in executed or f.__module__ == '__main__')]
    gc.freeze()
    replaced.extend(f.__code__ for f in functions)
    fill()
    for function in functions:
        function.__code__ = function.__code__.replace()


def collapse() -> None:
    """Moves the heap to huge pages, whose page table entries the kernel copies and frees in batches."""
    with open(HUGE_PAGE_SETTINGS + 'enabled', 'rb') as enabled, open(HUGE_PAGE_SETTINGS + 'hpage_pmd_size', 'rb') as size:
        if b'[never]' in enabled.read() or int(size.read()) != HUGE_PAGE:
            return
    with open('/proc/self/maps', 'rb') as maps:
        heaps = [f[0].split(b'-') for f in map(bytes.split, maps) if f[1] == b'rw-p' and f[5:] in ([], [b'[heap]'])]
    madvise = ctypes.CDLL(None).madvise
    madvise.argtypes = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int
    for start, end in heaps:
        for page in range(-(-int(start, 16) // HUGE_PAGE), int(end, 16) // HUGE_PAGE):
            if page not in collapsed:  # a second time would copy what other servers share
                collapsed.add(page)
                madvise(page * HUGE_PAGE, HUGE_PAGE, MADV_COLLAPSE)
