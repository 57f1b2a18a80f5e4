"""Renders templates with ansible-core's own templar: one JSON object a line in, one a line out."""
import ctypes
import json
import os
import signal
import sys
import time

from ansible._internal._datatag._tags import TrustedAsTemplate
from ansible.module_utils._internal._event_utils import format_event_brief_message
from ansible.parsing.dataloader import DataLoader
from ansible.plugins.loader import filter_loader
from ansible.template import Templar
from ansible.utils.display import Display

os.environ['TZ'] = 'UTC'
time.tzset()

warnings: set[str] = set()
Display._warning = lambda display, warning: warnings.add(format_event_brief_message(warning.event))
Display.deprecated = lambda display, msg, *a, **k: warnings.add(msg)
trusted = TrustedAsTemplate()


class PinnedSet:
    """Replaces set in the set filters. Python computes the items of each result. The order of text varies between
    processes. Unless all items are numbers, they are returned in the order of first appearance, as Volant does."""

    def __init__(self, items):
        if iter(items) is items:
            items = list(items)
        self.set, self.order = set(items), list(items)

    def pinned(self, other, result):
        if all(isinstance(x, (int, float)) for x in result):
            return result
        return sorted(result, key=(self.order + other.order).index)

    def __and__(self, other):
        return self.pinned(other, self.set & other.set)

    def __or__(self, other):
        return self.pinned(other, self.set | other.set)

    def __sub__(self, other):
        return self.pinned(other, self.set - other.set)

    def __xor__(self, other):
        return self.pinned(other, self.set ^ other.set)


filter_loader.get('ansible.builtin.union').j2_function.__globals__['set'] = PinnedSet


@ctypes.PYFUNCTYPE(ctypes.py_object, ctypes.py_object)
def method_repr(method):
    """The text of a built-in method has a memory address and may name an internal subclass. With the address zero
    and the built-in class, what filters make of that text can be compared exactly."""
    owner = method.__self__
    if owner is None or isinstance(owner, type(sys)):
        return f'<built-in function {method.__name__}>'
    name = next(c.__name__ for c in type(owner).__mro__ if not c.__name__.startswith('_Ansible'))
    return f'<built-in method {method.__name__} of {name} object at 0x{0:012x}>'


TP_REPR = 11 * ctypes.sizeof(ctypes.c_void_p)  # its offset in PyTypeObject
ctypes.c_void_p.from_address(id(type(len)) + TP_REPR).value = ctypes.cast(method_repr, ctypes.c_void_p).value


def trust(v):
    if isinstance(v, str):
        return trusted.tag(v)
    if isinstance(v, list):
        return [trust(x) for x in v]
    if isinstance(v, dict):
        return {trust(k): trust(x) for k, x in v.items()}
    return v


def timed(c, base, loader):
    """CPU seconds that c['times'] renders take, compiled once in plain Jinja2 or as the reference does it."""
    times = range(c['times'])
    if c['engine'] == 'jinja2':
        import jinja2
        variables = json.load(open(sys.argv[1]))
        render = jinja2.Environment(trim_blocks=True).from_string(c['template']).render
        start = time.process_time()
        for _ in times:
            v = render(variables)
        return time.process_time() - start, v
    text = trusted.tag(c['template'])
    render = Templar(loader, variables=base).template
    start = time.process_time()
    for _ in times:
        v = render(text)
    return time.process_time() - start, v


class TooSlow(BaseException):
    """A render that does not end in reasonable time, such as a loop over a list that it appends to, has no answer."""


def too_slow(*_):
    raise TooSlow()


def main():
    signal.signal(signal.SIGVTALRM, too_slow)
    base = trust(json.load(open(sys.argv[1])))
    loader = DataLoader()
    out = os.fdopen(os.dup(1), 'w')
    os.dup2(2, 1)
    for line in sys.stdin:
        c = json.loads(line)
        t = c['template']
        d = {}
        warnings.clear()
        try:
            if c.get('engine'):
                d['seconds'], v = timed(c, base, loader)
            else:
                signal.setitimer(signal.ITIMER_VIRTUAL, 3)
                v = Templar(loader, variables=dict(base, **trust(c.get('vars') or {}))).template(trusted.tag(t))
            d['want'] = repr(v)
        except (RecursionError, TooSlow):
            d['skip'] = True
        except Exception as e:
            m = str(e)
            d['class'] = type(e).__name__
            d['error'] = m.split('\n')[0]
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        if warnings:
            d['warnings'] = '\n'.join(sorted(warnings))
        out.write(json.dumps(d) + '\n')
        out.flush()


main()
