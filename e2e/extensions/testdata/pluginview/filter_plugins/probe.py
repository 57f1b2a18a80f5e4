import itertools
import os
import random

import jinja2
from ansible._internal._datatag._tags import TrustedAsTemplate, VaultedValue
from ansible.plugins.loader import module_loader
from ansible.vars.hostvars import HostVars, HostVarsVars

SEEN = []
COUNTER = itertools.count(1)
total = 0


class Counter:
    n = 0


def tags(v):
    if isinstance(v, dict):
        return {k: tags(e) for k, e in v.items()}
    if isinstance(v, list):
        return [tags(e) for e in v]
    return "vault" if VaultedValue.is_tagged_on(v) else "trusted" if TrustedAsTemplate.is_tagged_on(v) else "plain"


def count(_, default=[]):  # noqa: B006
    global total
    total += 1
    Counter.n += 1
    SEEN.append(1)
    default.append(1)
    return [total, Counter.n, len(SEEN), len(default)]


def process(_):
    before = [os.environ.get("PROBE"), os.getcwd() == "/", os.umask(0o77) == 0o77, random.random() == random.Random(1).random()]
    os.environ["PROBE"] = "set"
    os.chdir("/")
    random.seed(1)
    return before


def hosts(hv):
    one = hv["b"]
    return [
        isinstance(hv, HostVars), isinstance(one, HostVarsVars), list(hv), len(hv), "a" in hv, "localhost" in hv, "z" in hv,
        isinstance(hv.get("z"), jinja2.Undefined), one["label"], one.get("nope", 1), "label" in one, "label" in one.keys(),
        len(one) == len(list(one)), [v["label"] for _, v in hv.items()], len(hv.raw_get("b")["label"]),
    ]


class FilterModule:
    def filters(self):
        return {
            "variable": jinja2.pass_context(lambda c, name: c.get(name, "unset")),
            "ways": jinja2.pass_context(lambda c, n: [c[n], c.resolve(n), c.get_all()[n], c.parent[n], n in c, n in list(c.parent)]),
            "call": jinja2.pass_context(lambda c, v, name: c.environment.call_filter(name, v, context=c)),
            "environment": jinja2.pass_environment(lambda e, v: e.filters["upper"](v)),
            "evaluation": jinja2.pass_eval_context(lambda e, v: e.autoescape),
            "context_hosts": jinja2.pass_context(lambda c, _: hosts(c["hostvars"])),
            "hosts": hosts,
            "tags": tags,
            "key_tags": lambda v: tags(list(v)),
            "module_exists": lambda name: module_loader.find_plugin(name) is not None,
            "same": lambda v: v,
            "pick": lambda v, key: v[key],
            "only": lambda v, key: {key: v[key]},
            "tally": count,
            "opaque": lambda _: next(COUNTER),
            "process": process,
        }
