# Large values that the controller sends once, and then only names. See kept.go.
import gc
import json
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:  # process.go joins the files
    from controller.project.plugins.helper import decode

# The kinds of values that are the same for every call, and that no plugin can change.
CONSTANT_KINDS = frozenset(("template", "decrypted", "float", "date", "datetime"))


class Original:
    """A decoded value that no plugin gets. A copy has new lists and dicts, and shares their strings and numbers."""

    def __init__(self, encoded: Any) -> None:
        self.containers: list[Any] = [[None]]  # the first holds the value
        self.links: list[tuple[int, Any, int]] = []  # a container, a key, and the container that belongs there
        self.gaps: list[tuple[int, Any, Any]] = []  # a container, a key, and what each copy decodes for it
        self._place(0, 0, encoded)
        young, *older = gc.get_threshold()
        if 0 < young < 2 * len(self.containers):  # or the collector would scan each copy several times
            gc.set_threshold(2 * len(self.containers), *older)

    def _place(self, parent: int, key: Any, encoded: Any) -> None:
        kind = encoded.get("~") if isinstance(encoded, dict) else None
        if not isinstance(encoded, list | dict) or kind in CONSTANT_KINDS:
            self.containers[parent][key] = decode(encoded)
            return

        container: Any = {}
        entries: Any
        if isinstance(encoded, list):
            container, entries = [None] * len(encoded), enumerate(encoded)
        elif kind is None:
            entries = encoded.items()
        elif kind == "dict" and all(not isinstance(k, dict) or k["~"] in CONSTANT_KINDS for k, _ in encoded["v"]):
            entries = [(decode(k), item) for k, item in encoded["v"]]
        else:
            self.containers[parent][key] = None  # which reserves its position in a dict
            self.gaps.append((parent, key, encoded))
            return

        index = len(self.containers)
        self.containers.append(container)
        self.containers[parent][key] = None
        self.links.append((parent, key, index))
        for inner_key, item in entries:
            self._place(index, inner_key, item)

    def copy(self, first_ref: int) -> Any:
        copies = [container.copy() for container in self.containers]
        for parent, key, child in self.links:
            copies[parent][key] = copies[child]
        for parent, key, encoded in self.gaps:
            copies[parent][key] = decode(encoded, first_ref)
        return copies[0][0]


class Kept:
    """A value as it was sent."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.lazy: bool | None = None  # whether it holds references; None until it is parsed
        self.original: Original | None = None

    def parsed(self) -> Any:
        """Returns the encoded value under "value", and the operator's texts in it under "own"."""
        whole = json.loads(self.data)
        self.lazy = whole["lazy"]
        return whole

    def prepare(self) -> Original:
        self.original = self.original or Original(self.parsed()["value"])
        return self.original

    def copy(self, first_ref: int) -> Any:
        if self.lazy is None:  # most values are used once
            return decode(self.parsed()["value"], first_ref)
        return self.prepare().copy(first_ref)


kept: dict[int, Kept] = {}
