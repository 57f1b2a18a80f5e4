"""Faster ways to the results of slow functions of ansible-core. Like adapter.py, this uses its private API."""

import inspect
import sys
import types
from typing import Any


def add_shortcuts(trusted: Any) -> None:
    """Installs the shortcuts in a core with data tags. trusted is a text whose only tag is its trust."""
    from ansible._internal._templating import _engine, _lazy_containers, _utils
    from ansible.module_utils._internal import _stack

    engine, lazy_list, unread = _engine.TemplateEngine, _lazy_containers._AnsibleLazyTemplateList, _lazy_containers._LazyValue
    template, current, tagged, trust = engine.template, _utils.TemplateContext.current, type(trusted), trusted._ansible_tags_mapping

    def caller_frame() -> inspect.FrameInfo | None:
        """The original reads the source of every frame, for each deprecation."""
        frame: types.FrameType | None = sys._getframe(1)
        while frame is not None and "_skip_stackwalk" in frame.f_locals:
            frame = frame.f_back
        return frame and inspect.FrameInfo(frame, frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_name, None, None)

    def render(engine: object, variable: Any, **how: object) -> Any:
        """The original enters three contexts for each string that a plugin reads from a list or dict."""
        plain = type(variable) in (str, tagged) and "{" not in variable and variable[:1] != "#"  # "#jinja2:" changes the delimiters
        if plain and "options" not in how and "mode" not in how and current(optional=True):
            return variable
        return template(engine, variable, **how)

    def inert(items: Any) -> list[bool]:
        """Reports for each item whether it is a string that is neither a template nor deprecated. Reading it has no effect."""
        return [(type(v) is str or type(v) is tagged and v._ansible_tags_mapping is trust) and "{" not in v and v[:1] != "#" for v in items]

    def list_items(values: Any, options: object) -> Any:
        """The original marks all items of a new lazy list as unread."""
        items = [v if skip else unread(v) for v, skip in zip(values, inert(values), strict=True)]
        return _lazy_containers._LazyValueSource(source=items, templar=current().templar, lazy_options=options)

    def read_list(items: Any) -> None:
        """The original reads all items before each search or comparison."""
        for index, skip in enumerate(inert(list.__iter__(items))):
            if not skip:
                _ = items[index]

    tagged.__deepcopy__ = lambda text, memo: text  # like str; the original copies its immutable tags, for each file that is loaded
    _stack.caller_frame, engine.template = caller_frame, render
    lazy_list._lazy_values, lazy_list._proxy_or_render_lazy_values = staticmethod(list_items), read_list
