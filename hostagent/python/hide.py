"""Keeps the secrets of a task out of the host's log, and no_log values out of its module's result."""

from collections.abc import Mapping, Sequence, Set
from typing import Any


def hide(basic: Any, request: 'dict[str, Any]') -> None:
    """Patches the class AnsibleModule."""
    if request['secrets'] or request['registered']:
        hide_in_log(basic, request)
    if request['censor']:
        censor_results(basic.AnsibleModule)


def no_log_texts(module: Any) -> 'list[str]':
    """Returns the no_log values of a module, the longest first."""
    return sorted((as_text(v) for v in module.no_log_values), key=len, reverse=True)


def as_text(value: Any) -> str:
    return value.decode('utf-8', 'surrogateescape') if isinstance(value, bytes) else str(value)


def mask(text: str, secrets: 'list[str]', placeholder: str) -> str:
    """Writes one placeholder for each run of secrets that overlap or touch, as the package masking does."""
    spans = []
    for secret in filter(None, secrets):
        start = text.find(secret)
        while start >= 0:
            spans.append((start, start + len(secret)))
            start = text.find(secret, start + 1)
    parts, done = [], 0
    for start, end in sorted(spans):
        if start > done or done == 0:
            parts.append(text[done:start] + placeholder)
        done = max(done, end)
    return ''.join(parts) + text[done:]


def hide_in_log(basic: Any, request: 'dict[str, Any]') -> None:
    """Masks what a module logs, and passes registered secrets to an ansible-core that masks them."""
    module, masking = basic.AnsibleModule, getattr(basic, '_secrets', None)
    known = (request['secrets'] or []) + (request['registered'] or [])
    placeholder = '$REDACTED$' if masking else '********'
    if masking:
        masking.register_secrets(request['registered'] or [])
    log, log_invocation = module.log, module._log_invocation

    def hidden(value: Any, secrets: 'list[str]') -> Any:
        if isinstance(value, dict):
            return {key: hidden(item, secrets) for key, item in value.items()}
        if isinstance(value, (list, tuple)):
            return [hidden(item, secrets) for item in value]
        if not isinstance(value, (str, bytes, int, float)):
            return value
        text = mask(as_text(value), secrets, placeholder)
        return value if text == as_text(value) else text

    def hidden_log(self: Any, msg: Any, log_args: Any = None) -> None:
        log(self, hidden(msg, known + no_log_texts(self)), log_args)

    def hidden_invocation(self: Any) -> None:
        params = self.params
        self.params = hidden(params, known + no_log_texts(self))  # before they are quoted and shortened
        try:
            log_invocation(self)
        finally:
            self.params = params

    module.log, module._log_invocation = hidden_log, hidden_invocation


def censored(value: Any, secrets: 'list[str]') -> Any:
    """Returns a value as a module of ansible-core 2.19 would. That replaces one secret after the other."""
    if isinstance(value, (str, bytes, int, float)) and not isinstance(value, bool):
        text = as_text(value)
        if not any(secret in text for secret in secrets):
            return value
        if text in secrets or isinstance(value, (int, float)):
            return 'VALUE_SPECIFIED_IN_NO_LOG_PARAMETER'
        for secret in secrets:
            text = text.replace(secret, '********')
        return text
    if isinstance(value, Mapping):
        return {key: censored(item, secrets) for key, item in value.items()}
    if isinstance(value, (Sequence, Set)):
        return [censored(item, secrets) for item in value]
    return value


def censor_results(module: Any) -> None:
    """Makes the modules of ansible-core 2.22 remove no_log values from their results."""
    record = module._record_module_result

    def censored_record(self: Any, o: 'dict[str, Any]') -> None:
        secrets = no_log_texts(self)
        if secrets:
            o = {key: item if key == '_ansible_new_secrets' else censored(item, secrets) for key, item in o.items()}
        record(self, o)

    module._record_module_result = censored_record
