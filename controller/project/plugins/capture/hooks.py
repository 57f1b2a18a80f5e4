"""What all hooks in ansible-core share."""

from collections.abc import Callable
from typing import Any


def wrap(owner: Any, name: str) -> Callable[[Any], None]:
    """Replaces owner.name with the decorated function, which gets the original as its first argument."""
    original = getattr(owner, name)

    def replace(function: Any) -> None:
        setattr(owner, name, lambda *args, **kwargs: function(original, *args, **kwargs))

    return replace


class Hooks:
    """The state of the hooks. Workers inherit them, and each has its own copy of it."""

    def __init__(self, request: dict[str, Any], send: Callable[[dict[str, Any]], bytes]) -> None:
        self.request, self.send = request, send
        self.iterator: Any = None
        self.ignored: list[Any] = []  # the ignored failures of the strategy's current task
        self.plugins: set[str] = set()
        self.calls: list[dict[str, Any]] = []  # one for each item of the worker's task
        self.looped = self.hidden = self.rescued = False
        # These describe the item that is running.
        self.task: Any = None  # None between items
        self.templar: Any = None  # that of its condition, before ansible-core 2.19
        self.holds: bool | None = None  # the value of its condition, or that of a meta task
        self.sends_files = False  # its last action sends the files that it opens; template ends with copy

    def enter(self, stage: str) -> None:
        """Notes which part of an item runs now. See the stages in controller/inspect/compare/evidence."""
        if self.task is not None:
            self.calls[-1]["stage"] = stage
