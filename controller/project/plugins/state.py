"""Proves that a worker can serve another task.

While a filter, test or lookup runs, a profile function sees all code that it runs. Python code reaches
lasting state only through the names that it mentions, so whatever those names lead to is copied before the
code first runs, and can be compared and put back. Anything else makes the state unknown: a function in C
that is not known to be free of effects, an object whose contents cannot be read, or too much of either.
"""

import collections
import datetime
import dis
import functools
import gc
import itertools
import operator
import re
import sys
import types
import weakref
from collections.abc import Callable
from typing import Any

MAX_EVENTS = 20000  # in one call; beyond that a fork is cheaper
MAX_OBJECTS = 30000

# Objects that never change, or only cache what follows from their arguments.
CONSTANT = (
    str, bytes, int, float, complex, type(None), range, re.Pattern, types.CodeType, datetime.date, datetime.time,
    datetime.timedelta, datetime.timezone, types.WrapperDescriptorType, types.MethodDescriptorType,
    types.ClassMethodDescriptorType, types.GetSetDescriptorType, types.MemberDescriptorType, types.GenericAlias,
    types.UnionType, type(Ellipsis), type(NotImplemented), operator.itemgetter, operator.attrgetter,
)
CONSTANT_NAMES = frozenset(("_abc_data", "_tuplegetter", "Struct", "lock", "RLock", "SecretMasker"))  # secrets last for the run
# Objects whose whole state the garbage collector can list.
TRANSPARENT = frozenset((
    object, dict, list, set, tuple, frozenset, collections.defaultdict, collections.OrderedDict, collections.deque, property,
    staticmethod, classmethod, types.CellType, types.MethodType, types.MappingProxyType, types.SimpleNamespace, functools.partial,
    type(functools.cache(len)), weakref.ref,
))
# Functions in C that change nothing but their arguments: all of these modules and types, except IMPURE.
PURE_MODULES = frozenset(
    "builtins math _operator _functools itertools _json _struct binascii _codecs unicodedata _hashlib _abc _string _bisect _heapq "
    "_collections _sre _blake2 _md5 _sha1 _sha2 _sha256 _sha512 zlib".split()
)
PURE_TYPES: tuple[type, ...] = (
    str, bytes, bytearray, int, float, dict, list, tuple, set, frozenset, type, BaseException, re.Pattern, re.Match, collections.deque,
    datetime.date, datetime.time, datetime.timedelta, types.MappingProxyType, types.GeneratorType, type({}.keys()), type({}.items()),
)
PURE_NAMES = frozenset((
    "inet_aton", "inet_ntoa", "inet_pton", "inet_ntop", "fspath", "_path_normpath", "time", "monotonic", "exc_info", "get_ident",
    "intern",
))
PURE_TYPE_NAMES = frozenset(("HASH", "HMAC", "Struct", "ContextVar", "lock", "RLock"))
IMPURE = frozenset(("open", "exec", "eval", "input", "globals", "__import__", "breakpoint", "register", "register_error", "_abc_register"))
# Code that is not followed. It keeps only caches, or nothing once it has returned.
EXEMPT = re.compile(
    r"(__main__|re|abc|enum|typing|importlib\._bootstrap"
    r"|ansible\._internal\._templating\._(access|utils|jinja_common|lazy_containers)"
    r"|ansible\.module_utils\._internal\._(datatag|ambient_context|secrets))(\.|$)"
)
IMMUTABLE_TYPE = 1 << 8
HEAP_TYPE = 1 << 9
IMPORT_NAME = dis.opmap["IMPORT_NAME"]


class Unknown(Exception):
    """The state of the process can no longer be accounted for."""


def is_pure(function: Any) -> bool:
    owner, name = function.__self__, function.__name__
    if isinstance(owner, types.ModuleType):
        return name not in IMPURE if owner.__name__ in PURE_MODULES else name in PURE_NAMES
    return owner is None or isinstance(owner, PURE_TYPES) or type(owner).__name__ in PURE_TYPE_NAMES or name.startswith("__")


def is_exempt(module: object) -> bool:
    return isinstance(module, str) and EXEMPT.match(module) is not None


def contents(objects: list[Any], dicts: list[Any], sized: list[Any]) -> tuple[list[Any], list[int]]:
    """What the objects refer to. The garbage collector leaves out keys that are strings."""
    found = gc.get_referents(*objects)
    found.extend(itertools.chain.from_iterable(map(dict.keys, dicts)))
    return found, list(map(len, sized))


class State:
    """What plugins can reach in this process, as it was before they ran."""

    def __init__(self) -> None:
        self.known = True
        self.events = 0
        self.codes: dict[int, object] = {}
        self.seen: dict[int, object] = {}
        self.exempt: dict[object, bool] = {}
        self.names: set[str] = set()
        self.modules: list[dict[str, Any]] = []
        self.saved: list[tuple[Any, list[Any], Any]] = []  # an object, its referents and a copy
        self.objects: list[Any] = []
        self.dicts: list[Any] = []
        self.sized: list[Any] = []
        self.referents: list[Any] = []
        self.keys: list[Any] = []
        self.sizes: list[int] = []

    def run(self, function: Callable[[], Any], root: object, watch: bool) -> Any:
        """Calls function, which runs the plugin root."""
        self.known = self.known and watch
        if not self.known:
            return function()
        self.events, loaded, outer = 0, len(sys.modules), sys.getprofile()
        try:
            self._reach([root])
            sys.setprofile(self._event)
        except Unknown:
            self.known = False
        try:
            return function()
        finally:
            intact = sys.getprofile() == self._event
            sys.setprofile(outer)
            self.known = self.known and intact and len(sys.modules) == loaded

    def _event(self, frame: types.FrameType, event: str, function: Any) -> None:
        if event != "call" and event != "c_call":
            return
        self.events += 1
        try:
            if self.events > MAX_EVENTS:
                raise Unknown
            if self.exempt.get(frame.f_globals.get("__name__")):  # first, because id and f_code call the guard's audit hook
                return
            if event == "call":
                if id(frame.f_code) not in self.codes:
                    self._enter(frame)
            elif not isinstance(function.__self__, PURE_TYPES) and not is_pure(function) and not self._exempt(frame):
                raise Unknown
        except Exception:  # also from objects that object to being inspected
            self.known = False
            sys.setprofile(None)

    def _exempt(self, frame: types.FrameType) -> bool:
        module = frame.f_globals.get("__name__")
        if module not in self.exempt:
            self.exempt[module] = is_exempt(module)
        return self.exempt[module]

    def _enter(self, frame: types.FrameType) -> None:
        """Code is about to run for the first time."""
        code, scope = frame.f_code, frame.f_globals
        self.codes[id(code)] = code
        if self._exempt(frame):
            return
        names = {*code.co_names, *(c for c in code.co_consts if isinstance(c, str) and c.isidentifier())}  # the latter for getattr
        if id(scope) not in self.seen:
            self._save(scope)
        todo = [scope[n] for n in names if n in scope]
        package = str(scope.get("__package__") or "").split(".")
        for prefix in ["", *(".".join(package[:n]) + "." for n in range(1, len(package) + 1))]:  # of import statements
            todo += [sys.modules[prefix + n] for n in code.co_names if prefix + n in sys.modules and self._imports(code)]
        fresh = names - self.names
        self.names |= fresh
        for module in self.modules:
            todo += [module[n] for n in fresh if n in module]
        self._reach(todo)

    @staticmethod
    def _imports(code: types.CodeType) -> bool:
        return IMPORT_NAME in code.co_code[::2]

    def _reach(self, todo: list[Any]) -> None:
        """Saves these objects and what they lead to."""
        while todo:
            o = todo.pop()
            kind = type(o)
            if id(o) in self.seen or issubclass(kind, CONSTANT) or kind.__name__ in CONSTANT_NAMES:
                continue
            self.seen[id(o)] = o
            if len(self.seen) > MAX_OBJECTS:
                raise Unknown
            if issubclass(kind, types.ModuleType):
                if o.__name__ == "builtins" or not is_exempt(o.__name__):
                    names = vars(o)
                    if id(names) not in self.seen:
                        self._save(names)
                    self.modules.append(names)
                    todo += [names[n] for n in self.names & names.keys()]
            elif kind is types.FunctionType:
                if not is_exempt(o.__globals__.get("__name__")):
                    todo += [o.__dict__, o.__defaults__, o.__kwdefaults__, o.__closure__]
            elif kind is types.BuiltinFunctionType:
                if not isinstance(o.__self__, types.ModuleType):
                    todo.append(o.__self__)
            elif issubclass(kind, type):
                if o.__flags__ & HEAP_TYPE and not o.__flags__ & IMMUTABLE_TYPE and not is_exempt(o.__module__):
                    (attributes,) = gc.get_referents(vars(o))
                    self._save(attributes, owner=o)
                    todo += [*attributes.values(), *o.__bases__, kind]
            elif not is_exempt(kind.__module__):
                base = next(k for k in kind.__mro__ if not k.__flags__ & HEAP_TYPE or k.__flags__ & IMMUTABLE_TYPE)
                if base not in TRANSPARENT:
                    raise Unknown
                if kind.__dictoffset__:
                    todo.append(object.__getattribute__(o, "__dict__"))  # which makes it, if it was not needed yet
                if kind is not tuple and kind is not frozenset:
                    self._save(o)
                todo += gc.get_referents(o)

    def _save(self, o: Any, owner: type | None = None) -> None:
        self.seen[id(o)] = o
        referents = gc.get_referents(o)
        kind = type(o)
        copy = o.copy() if kind in (dict, list, set, collections.defaultdict, collections.OrderedDict) else None
        self.saved.append((o, referents, (owner, copy)))
        if copy is not None:
            self.sized.append(o)
            self.sizes.append(len(o))
        if kind is dict and not o:  # most are those of functions, and the size says all
            return
        self.objects.append(o)
        self.referents += referents
        if isinstance(o, dict):
            self.dicts.append(o)
            self.keys += dict.keys(o)

    def changed(self) -> bool:
        found, sizes = contents(self.objects, self.dicts, self.sized)
        if sizes != self.sizes or len(found) != len(self.referents) + len(self.keys):
            return True
        return not all(map(operator.is_, found, itertools.chain(self.referents, self.keys)))

    def verdict(self) -> str:
        return "unknown" if not self.known else "changed" if self.changed() else "clean"

    def reset(self) -> bool:
        """Puts back what has changed, and reports whether that was all."""
        for o, referents, (owner, copy) in self.saved:
            if copy is None:
                continue
            now = gc.get_referents(o)
            if len(now) == len(referents) and all(map(operator.is_, now, referents)):
                continue
            if owner is not None:  # Python caches the attributes of classes
                for name in o.keys() - copy.keys():
                    type.__delattr__(owner, name)
                for name, v in copy.items():
                    if name not in o or o[name] is not v:
                        type.__setattr__(owner, name, v)
            elif isinstance(o, list):
                o[:] = copy
            else:
                o.clear()
                o.update(copy)
        return self.known and not self.changed()
