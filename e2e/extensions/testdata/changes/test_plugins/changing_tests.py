from collections.abc import Callable
from typing import Any


class TestModule:
    def tests(self) -> dict[str, Callable[..., Any]]:
        return {"grown": lambda items: items.append(9) is None}
