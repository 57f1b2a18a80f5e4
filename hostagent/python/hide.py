"""Keeps the secrets of a task out of the lines that its module writes to the host's log."""

from typing import Any


def hide_in_log(basic: Any, request: 'dict[str, Any]') -> None:
    """Patches the class AnsibleModule, and passes registered secrets to an ansible-core that masks them."""
    module, masking = basic.AnsibleModule, getattr(basic, '_secrets', None)
    secrets = request['secrets'] or []  # the longest first
    placeholder = '$REDACTED$' if masking else '********'
    if masking:
        masking.register_secrets(request['registered'] or [])
    log, log_invocation = module.log, module._log_invocation

    def hidden(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: hidden(item) for key, item in value.items()}
        if isinstance(value, (list, tuple)):
            return [hidden(item) for item in value]
        if not isinstance(value, (str, int, float)):
            return value
        text = masking.mask_secrets(str(value)) if masking else str(value)
        for secret in secrets:
            text = text.replace(secret, placeholder)
        return value if text == str(value) else text

    def hidden_log(self: Any, msg: Any, log_args: Any = None) -> None:
        log(self, hidden(msg), log_args)

    def hidden_invocation(self: Any) -> None:
        params = self.params
        self.params = hidden(params)  # before they are quoted and shortened
        try:
            log_invocation(self)
        finally:
            self.params = params

    module.log, module._log_invocation = hidden_log, hidden_invocation
