"""Writes down every call with the main fields of what it is given."""
import json
import os

from ansible.executor.task_result import CallbackTaskResult
from ansible.inventory.host import Host
from ansible.playbook.task import Task
from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = 'notification'
    CALLBACK_NAME = 'calls'

    def __init__(self):
        super().__init__()
        self.out = open(os.environ['CALLS'], 'w')
        self.numbers = {}

    def task(self, t):
        role, parents, p = t._role, [], t._parent
        while p is not None:
            parents.append(type(p).__name__)
            p = p._parent
        return {
            'class': type(t).__name__, 'name': t.get_name(), 'own_name': t.name, 'uuid': self.numbers.setdefault(t._uuid, len(self.numbers)),
            'path': os.path.basename(t.get_path()), 'action': t.action, 'resolved': t.resolved_action if '{' not in t.action else '',
            'args': {k: v for k, v in t.args.items() if not k.startswith(('_ansible_', '_uses_'))},
            'loop': t.loop, 'when': t.when, 'tags': sorted(t.tags), 'delegate_to': t.delegate_to, 'no_log': t.no_log, 'register': t.register, 'notify': t.notify,
            'role': role and [role.get_name(), role._role_name, os.path.basename(role._role_path)], 'parents': parents, 'play': t.play and t.play.get_name(),
        }

    def show(self, v):
        if isinstance(v, CallbackTaskResult):
            return {'host': v.host.name, 'task': self.task(v.task), 'result': v.result, 'name': v.task_name, 'changed': v.is_changed(), 'failed': v.is_failed(),
                    'skipped': v.is_skipped(), 'unreachable': v.is_unreachable(), 'check_mode': bool(v.task.check_mode), 'diff': bool(v.task.diff)}
        if isinstance(v, Host):
            return {'host': v.name, 'vars': sorted(v.vars), 'groups': sorted(g.name for g in v.groups)}
        if isinstance(v, Task):
            return self.task(v)
        kind = type(v).__name__
        if kind == 'Playbook':
            return {'file': v._file_name, 'dir': v._basedir, 'plays': [self.play(p) for p in v.get_plays()]}
        if kind == 'Play':
            names = v.get_variable_manager().get_vars(play=v)
            return dict(self.play(v), uuid=self.numbers.setdefault(v._uuid, len(self.numbers)), of_play=names['of_play'] if 'of_play' in names else None)
        if kind == 'IncludedFile':
            return {'file': os.path.basename(v._filename), 'hosts': [h.name for h in v._hosts], 'vars': v._vars, 'task': self.task(v._task)}
        if kind == 'AggregateStats':
            return {'hosts': {h: v.summarize(h) for h in sorted(v.processed)}, 'custom': v.custom}
        return v

    @staticmethod
    def play(p):
        return {'name': p.get_name(), 'hosts': p.hosts, 'path': os.path.basename(p.get_path()), 'roles': [r.get_name() for r in p.get_roles()], 'tasks': len(p.tasks)}


def method(name):
    def call(self, *args, **kwargs):
        shown = [self.show(a) for a in args]
        host = next((s['host'] for s in shown if isinstance(s, dict) and 'host' in s), '')
        self.out.write(json.dumps({'host': host, 'method': name, 'args': [shown, kwargs]}, default=str, sort_keys=True) + '\n')
        self.out.flush()
    return call


for name in [n for n in vars(CallbackBase) if n.startswith('v2_') and n != 'v2_on_any']:
    setattr(CallbackModule, name, method(name))
