"""Prints each result as a line of JSON."""
import json

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = 'stdout'
    CALLBACK_NAME = 'results'

    def v2_runner_on_ok(self, result):
        print(json.dumps({'name': result.host.name, 'answer': dict(result.result)}, default=str))

    def v2_runner_on_failed(self, result, ignore_errors=False):
        print(json.dumps({'name': result.host.name, 'error': result.result.get('msg')}))
