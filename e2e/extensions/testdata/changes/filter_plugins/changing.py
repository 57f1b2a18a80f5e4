from collections.abc import Callable
from typing import Any


def push(items: list[Any], item: Any = 9) -> int:
    items.append(item)
    return len(items)


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "push": push,
            "push_at": lambda v, key: push(v[key]),
            "into": lambda item, to: push(to, item),
            "take": lambda v, key: v.pop(key),
            "turn": lambda items: items.reverse() or len(items),
            "put": lambda v, key, item: v.update({key: item}) or len(v),
            "read": lambda v, key: len(str(v[key])),
        }
