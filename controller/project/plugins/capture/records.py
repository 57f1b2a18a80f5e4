"""Converts the tasks and values of ansible-core for a record: see record in controller/inspect/compare."""

import datetime
import sys
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import Any

from .hooks import wrap

# The mappings of the JSON files with tasks, by id: each with its path.
JSON_PATHS: dict[int, tuple[Any, str]] = {}


def plain(v: Any) -> Any:
    """Returns v in the types of JSON."""
    if v is None or isinstance(v, bool | int | float | str):
        return v
    if isinstance(v, bytes):
        return v.decode(errors="surrogateescape")
    if isinstance(v, datetime.date | datetime.time):
        return v.isoformat()
    if isinstance(v, Mapping):
        return {k if k is None or isinstance(k, int | float | str) else plain(k): plain(e) for k, e in v.items()}
    if isinstance(v, Sequence | Set) and not hasattr(v, "_ciphertext"):
        return [plain(e) for e in v]
    return str(v)


def column_of(mapping: Any) -> int:
    """Returns the column of a mapping of a YAML file, or 0."""
    tags = sys.modules.get("ansible._internal._datatag._tags")  # from ansible-core 2.19
    if tags:
        return int(getattr(tags.Origin.get_tag(mapping), "col_num", 0) or 0)
    return int(getattr(mapping, "_column_number", 0))


def mappings_in(v: Any) -> Iterator[Any]:
    """Yields the mappings of a document in the order in which they begin."""
    if isinstance(v, dict):
        yield v
        v = list(v.values())
    if isinstance(v, list):
        for element in v:
            yield from mappings_in(element)


def hook_files() -> None:
    """Numbers the mappings of JSON files, which have no lines."""
    from ansible.parsing.dataloader import DataLoader

    @wrap(DataLoader, "load_from_file")
    def load_from_file(original: Any, loader: Any, file_name: str, *args: Any, **kwargs: Any) -> Any:
        document = original(loader, file_name, *args, **kwargs)
        if isinstance(document, list) and not column_of(document):
            file = loader.path_dwim(file_name)
            for number, mapping in enumerate(mappings_in(document), 1):
                JSON_PATHS[id(mapping)] = mapping, f"{file}:0.{number}"
        return document


def path_of(task: Any) -> str:
    """Returns the position of a task, as Path in controller/inspect/compare/evidence does."""
    written = getattr(task, "_ds", None)
    if id(written) in JSON_PATHS:
        return JSON_PATHS[id(written)][1]
    return f"{task.get_path()}.{column_of(written)}"


def describe(task: Any, host: str) -> dict[str, Any]:
    """Returns the part of a record that identifies the task."""
    name = plain(dict(getattr(task, "_ds", None) or {}).get("name") or task.action)  # as written: a rendered name may have a secret
    registered = [task.register] if isinstance(task.register, str) else list(task.register or ())
    return {"host": host, "path": path_of(task), "name": name, "action": task.action, "registers": bool(task.register),
            "registered": plain(registered), "is_handler": type(task).__name__.startswith("Handler")}
