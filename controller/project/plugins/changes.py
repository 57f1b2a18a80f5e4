# Finds the lists and dicts that a filter, test or lookup has changed in its arguments.
# See changes.go.
import gc
import itertools
import operator
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:  # process.go joins the files
    from controller.project.plugins.adapter import core
    from controller.project.plugins.helper import Ref, encode, tags


def shallow_copy(container: Any) -> Any:
    """Copies a list or dict without rendering its items."""
    return container.copy() if type(container) in (list, dict) else core.unrendered(container)


def parts_of(plain: Any) -> Any:
    return [*plain, *plain.values()] if isinstance(plain, dict) else plain


def is_container(v: Any) -> bool:
    return type(v) in (list, dict) or (core.tagged and isinstance(v, core.Lazy) and not isinstance(v, tuple))


def only_read(old: Any, new: Any) -> bool:
    """Reports whether new is what a lazy container makes of its item old when that is read."""
    if old is new:
        return True
    if type(old) is Ref:
        return hasattr(old, "value") and only_read(old.value, new)
    if is_container(old) and is_container(new) and isinstance(old, dict) == isinstance(new, dict):
        old, new = parts_of(shallow_copy(old)), parts_of(shallow_copy(new))
    elif not (isinstance(old, tuple) and isinstance(new, tuple)):
        return False
    return len(old) == len(new) and all(map(only_read, old, new))


def entries(plain: Any) -> Iterable[tuple[Any, Any]]:
    return plain.items() if isinstance(plain, dict) else enumerate(plain)


class Snapshot:
    """The lists and dicts in the arguments of a call, as they were before it. A path is a list of positions."""

    def __init__(self, arguments: list[Any]) -> None:
        self.arguments = arguments
        self.kinds: set[type] = {list, dict, tuple}
        for v in arguments:
            self._wrap_items(v)
        self.containers: list[Any] = []
        level = [arguments]
        while level := [v for v in gc.get_referents(*level) if type(v) in self.kinds]:
            self.containers += level
        self.dicts = [v for v in self.containers if isinstance(v, dict)]
        self.copies = [v if isinstance(v, tuple) else shallow_copy(v) for v in self.containers]
        self.parts, self.sizes = self._contents()

    def _wrap_items(self, v: Any) -> None:
        """A lazy container replaces a list or dict in it when that is first read, which must not count as a change."""
        if not core.tagged or not isinstance(v, core.Lazy):
            return
        self.kinds.add(type(v))
        for key, item in entries(core.unrendered(v)):
            if isinstance(item, list | dict | tuple):
                self._wrap_items(v[key])

    def _contents(self) -> tuple[list[Any], list[int]]:
        """Returns the items and keys of all containers, and their sizes. The garbage collector leaves out keys that are strings."""
        return [*gc.get_referents(*self.containers), *itertools.chain.from_iterable(self.dicts)], list(map(len, self.containers))

    def _paths(self) -> dict[int, list[int]]:
        """Returns where each container was, by its id."""
        paths = {id(v): [position] for position, v in enumerate(self.arguments) if type(v) in self.kinds}
        for container, before in zip(self.containers, self.copies, strict=True):  # outer ones come first
            for position, (_, item) in enumerate(entries(before)):
                if type(item) in self.kinds:
                    paths[id(item)] = [*paths[id(container)], position]
        return paths

    def changes(self) -> list[dict[str, Any]]:
        parts, sizes = self._contents()
        if sizes == self.sizes and len(parts) == len(self.parts) and all(map(operator.is_, parts, self.parts)):
            return []
        paths = self._paths()
        pairs = zip(self.containers, self.copies, strict=True)
        return [change_of(v, paths) for v, before in pairs if not isinstance(v, tuple) and differs(before, shallow_copy(v))]


def differs(before: Any, now: Any) -> bool:
    old, new = parts_of(before), parts_of(now)
    return len(old) != len(new) or not all(a is b or (type(a) is Ref and only_read(a, b)) for a, b in zip(old, new, strict=True))


def change_of(container: Any, paths: dict[int, list[int]]) -> dict[str, Any]:
    """Encodes the new contents. A list or dict of the arguments is only named, because the template may refer to it elsewhere."""
    now, links = shallow_copy(container), []
    for position, (key, item) in enumerate(list(entries(now))):
        if id(item) in paths and is_container(item):
            links.append([position, paths[id(item)]])
            now[key] = None
    try:
        return {"path": paths[id(container)], "contents": encode(now, keep=tags), "links": links}
    except (TypeError, ValueError) as ex:
        raise TypeError("the plugin changed an argument in place, and the template cannot take over the change") from ex
