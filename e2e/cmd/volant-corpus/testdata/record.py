"""record.py BASE CASES: records template cases again, with the ansible-core (2.16 to 2.18) of this Python.

It writes the cases to standard output, with the new result in `want` or `error`. Results are stored as a
task would pass them on: tuples and sets are lists. ANSIBLE_* variables of the environment apply.
"""
from __future__ import annotations

import datetime
import json
import math
import os
import shutil
import sys
import tempfile
import time
from collections.abc import Mapping
from typing import Any

from ansible.inventory.manager import InventoryManager  # noqa: F401  for the forks
from ansible.module_utils.parsing.convert_bool import boolean
from ansible.parsing.dataloader import DataLoader
from ansible.parsing.vault import VaultLib, VaultSecret
from ansible.parsing.yaml.objects import AnsibleUnicode, AnsibleVaultEncryptedUnicode
from ansible.playbook.conditional import Conditional
from ansible.plugins.loader import filter_loader, init_plugin_loader, test_loader
from ansible.template import AnsibleEnvironment, AnsibleUndefined, Templar, generate_ansible_template_vars
from ansible.utils.unsafe_proxy import wrap_var
from ansible.vars.hostvars import HostVars, HostVarsVars

OMIT = '__omit_place_holder__' + '0' * 40
SECRETS = [('default', VaultSecret(b'corpus-pass')), ('prod', VaultSecret(b'prod-pass'))]
ENVIRONMENT = {
    'USER': 'deploy', 'LOGNAME': 'deploy', 'PATH': '/usr/bin:/bin', 'LANG': 'C.UTF-8', 'LC_ALL': 'C.UTF-8', 'TZ': 'UTC', 'SHELL': '/bin/sh',
}
loader = DataLoader()


class Hosts(HostVars):
    """hostvars without an inventory. Like the real one, it has the implicit localhost, except in its text."""

    def __init__(self, hosts: dict[str, Any]) -> None:
        self.hosts = {**hosts, 'localhost': {'inventory_hostname': 'localhost'}}

    def __getitem__(self, name: str) -> Any:
        return HostVarsVars(self.hosts[name], loader) if name in self.hosts else AnsibleUndefined(name=f'hostvars[{name!r}]')

    def __contains__(self, name: object) -> bool:
        return name in self.hosts

    def __iter__(self) -> Any:
        return iter(self.hosts)

    def __len__(self) -> int:
        return len(self.hosts)

    def __repr__(self) -> str:
        return repr({name: self[name] for name in self if name != 'localhost'})


def vaulted(text: str) -> Any:
    value = AnsibleVaultEncryptedUnicode(text)
    value.vault = VaultLib(SECRETS)
    return value


def decode(value: Any) -> Any:
    """Returns the variable for a recorded value."""
    if isinstance(value, str):
        return AnsibleUnicode(value)
    if isinstance(value, list):
        return [decode(item) for item in value]
    if not isinstance(value, dict):
        return value
    tags = {
        '$untrusted': lambda v: wrap_var(decode(v)), '$tuple': lambda v: tuple(decode(v)), '$set': lambda v: set(decode(v)),
        '$dict': lambda v: dict(decode(v)), '$float': float, '$bytes': bytes.fromhex, '$vault': vaulted,
        '$datetime': datetime.datetime.fromisoformat, '$date': datetime.date.fromisoformat, '$time': datetime.time.fromisoformat,
        '$hostvars': lambda v: Hosts(decode(v)), '$omit': lambda v: OMIT,
        '$rawstr': lambda v: bytes.fromhex(v).decode(errors='surrogateescape'),
    }
    if len(value) == 1 and next(iter(value)) in tags:
        (tag, inner), = value.items()
        return tags[tag](inner)
    return {key: decode(item) for key, item in value.items()}


def encode(value: Any) -> Any:
    """Returns the recorded form of a result."""
    if isinstance(value, AnsibleVaultEncryptedUnicode):
        value = value.data
    if isinstance(value, str):
        try:
            value.encode()
        except UnicodeError:
            try:  # JSON joins a pair of surrogates
                return value.encode('utf-16', 'surrogatepass').decode('utf-16')
            except UnicodeError:
                return {'$rawstr': value.encode(errors='surrogateescape').hex()}
        return value
    if isinstance(value, (list, tuple, set)):
        return [encode(item) for item in value]
    if isinstance(value, Mapping):
        if all(isinstance(key, str) for key in value):
            return {key: encode(item) for key, item in value.items()}
        return {'$dict': [[{'$tuple': encode(k)} if isinstance(k, tuple) else encode(k), encode(v)] for k, v in value.items()]}
    if isinstance(value, float) and not math.isfinite(value):
        return {'$float': str(value)}
    if isinstance(value, bytes):
        return {'$bytes': value.hex()}
    if isinstance(value, datetime.date):
        return {'$datetime' if isinstance(value, datetime.datetime) else '$date': value.isoformat()}
    if value is None or isinstance(value, (int, float)):
        return value
    return {'$unexpected': type(value).__name__}


def write(path: str, content: Any) -> None:
    os.makedirs(os.path.dirname(path) or '.', exist_ok=True)
    if isinstance(content, str) or '$hex' in content:
        with open(path, 'wb') as file:
            file.write(content.encode() if isinstance(content, str) else bytes.fromhex(content['$hex']))
    elif '$link' in content:
        os.symlink(content['$link'], path)
    else:
        os.makedirs(path, exist_ok=True)


def render_file(text: str, options: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
    """Renders a file with the options of the template action."""
    directory = os.getcwd()
    path = os.path.join(directory, 'templates', 'main.j2')
    write(path, text)
    newline = options.get('newline_sequence', '\n').replace('\\n', '\n').replace('\\r', '\r')
    if 'state' in options or newline not in ('\n', '\r', '\r\n'):
        raise ValueError('the action rejects its options')
    variables.update(generate_ansible_template_vars('main.j2', path, '/etc/app/main.conf'))
    templar = Templar(loader).copy_with_new_env(
        environment_class=AnsibleEnvironment, newline_sequence=newline, available_variables=variables,
        searchpath=[directory + '/templates', directory, directory + '/templates/templates'])
    overrides = {name: value for name, value in options.items() if name.endswith('_string')}
    for name, default in ('trim_blocks', True), ('lstrip_blocks', False):
        overrides[name] = boolean(options.get(name, default), strict=False)
    result = templar.do_template(text, escape_backslashes=False, overrides=overrides)
    encoding = options.get('output_encoding') or 'utf-8'
    data = result.encode(encoding, 'surrogateescape')
    return {'want': encode(result)} if encoding == 'utf-8' else {'want': None, 'want_hex': data.hex()}


def record(case: dict[str, Any], base: dict[str, Any]) -> dict[str, Any]:
    for path, content in (case.get('files') or {}).items():
        write(path, content)
    os.environ.clear()
    os.environ.update({**ENVIRONMENT, 'HOME': os.getcwd(), **(case.get('env') or {})})
    time.tzset()
    loader.set_basedir(os.getcwd())
    variables = {name: decode(value) for name, value in {**base, **(case.get('vars') or {})}.items()}
    variables.setdefault('omit', OMIT)
    variables.setdefault('ansible_search_path', [os.getcwd()])
    variables['vars'] = dict(variables)
    options = case.get('opts') or {}
    if case.get('mode') == 'template_file':
        return render_file(case['template'], options, variables)
    templar = Templar(loader, variables)
    if case.get('mode') == 'conditional':
        conditional = Conditional(loader)
        conditional.when = [decode(case['template'])]
        return {'want': conditional.evaluate_conditional(templar, variables)}
    result = templar.template(decode(case['template']), overrides=options or None)
    return {'want': {'$omit': True} if result == OMIT else encode(result)}


def record_in(directory: str, line: str, base: str) -> str:
    os.chdir(directory)
    inputs = ('id', 'cat', 'template', 'vars', 'opts', 'files', 'env', 'mode')
    case = {key: value for key, value in json.loads(line).items() if key in inputs}
    try:
        result = json.dumps(record(*(json.loads(text.replace('$CASE_DIR', directory)) for text in (line, base))))
    except Exception as error:
        result = json.dumps({'error': {'type': type(error).__name__, 'message_first_line': ascii(str(error).partition('\n')[0])}})
    return json.dumps({**case, **json.loads(result.replace(directory, '$CASE_DIR'))})


def main() -> None:
    init_plugin_loader()
    loader.set_vault_secrets(SECRETS)
    for plugins in filter_loader, test_loader:
        list(plugins.all())  # once, instead of in each fork
    with open(sys.argv[1], encoding='utf-8') as file:
        base = file.read()
    with open(sys.argv[2], encoding='utf-8') as file:
        lines = [line for line in file if line.strip()]
    for line in lines:
        directory = os.path.realpath(tempfile.mkdtemp())
        if os.fork() == 0:  # a case may change the environment and the templar's classes
            out = os.dup(1)
            os.dup2(2, 1)
            with os.fdopen(out, 'w') as file:
                print(record_in(directory, line, base), file=file)
            os._exit(0)
        _, status = os.wait()
        shutil.rmtree(directory)
        if status != 0:
            sys.exit('recording failed: ' + line)


main()
