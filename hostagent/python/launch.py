"""Runs one module in a new interpreter. The agent appends a call of main() and sends the text to standard input.

A wrapper may have changed the user, the mounts or the root directory, so nothing here depends on the agent's files.
"""

import sys

sys.path[:] = [p for p in sys.path if p not in ('', '.', '/dev/fd', '/')]  # before a file of the working directory is imported

import _imp  # noqa: E402
import binascii  # noqa: E402
import json  # noqa: E402
import os  # noqa: E402
from importlib.machinery import ModuleSpec, SourceFileLoader  # noqa: E402
from types import CodeType  # noqa: E402
from typing import Any  # noqa: E402


class ModuleLoader(SourceFileLoader):
    """Finds the module, and names its code as if it were beside the core's files: ansible-core tells from that who deprecates."""

    place = ''

    def find_spec(self, name: str, *unused: object) -> 'ModuleSpec | None':
        if name != self.name:
            return None
        spec = ModuleSpec(name, self, origin=self.path)
        spec.has_location = True
        return spec

    def get_code(self, fullname: str) -> 'CodeType | None':
        code = super().get_code(fullname)
        if code is not None:
            _imp._fix_co_filename(code, self.place)  # type: ignore[attr-defined]
        return code


def owned(path: str) -> bool:
    """Reports whether this process has the agent's user and sees the directory. Another user must not write byte code there."""
    try:
        return os.stat(path).st_uid == os.geteuid() and os.access(path, os.R_OK | os.X_OK)
    except OSError:
        return False


def set_limits(memory: int, nofile: int) -> None:
    import resource
    if memory:
        resource.setrlimit(resource.RLIMIT_AS, (memory, memory))
    if nofile:
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, nofile), hard))
        except ValueError:
            pass


def use_directories(req: 'dict[str, Any]') -> None:
    """Imports from the agent's directories, which keep byte code."""
    sys.path[:0] = [req['extra'], req['base']]
    if req['fqn'].startswith('ansible.'):
        loader = ModuleLoader(req['fqn'], req['path'])
        loader.place = os.path.join(req['base'], *req['fqn'].split('.')) + '.py'
        sys.meta_path.insert(0, loader)
    import ansible
    ansible.__file__ = os.path.join(req['base'], 'ansible', '__init__.py')


def run(req: 'dict[str, Any]', library: str) -> None:
    args = req['args']
    if not owned(req['tmpdir']):  # the module makes its own
        parsed = json.loads(args)
        parsed['ANSIBLE_MODULE_ARGS']['_ansible_tmpdir'] = None
        args = json.dumps(parsed)
    if os.geteuid() == 0:
        release: dict[str, Any] = {}
        exec(req['release'], release)
        release['make_way'](req['agent'])
    from ansible.module_utils import basic
    bound: dict[str, Any] = {}
    exec(req['bound'], bound)
    bound['bound'](basic.AnsibleModule)
    if req.get('hide'):
        hide: dict[str, Any] = {}
        exec(req['hide']['source'], hide)
        hide['hide'](basic, req['hide'])
    if req.get('replay'):
        replay: dict[str, Any] = {}
        exec(req['replay']['source'], replay)
        replay['replay'](req['replay']['path'], req['replay']['count'])
    if req['logged']:
        basic.AnsibleModule._log_invocation = lambda self: None
    if hasattr(basic, '_ANSIBLE_PROFILE'):  # 2.19 and later
        from ansible.module_utils._internal._ansiballz import _loader
        more: dict[str, Any] = {'secrets': frozenset()} if 'secrets' in _loader.run_module.__code__.co_varnames else {}  # 2.22
        _loader.run_module(json_params=args.encode(), profile=req['profile'], module_fqn=req['fqn'], modlib_path=library,
                           extensions=json.loads(req['extensions']), **more)
    else:
        import runpy
        basic._ANSIBLE_ARGS = args.encode()
        runpy.run_module(req['fqn'], {'_module_fqn': req['fqn'], '_modlib_path': library}, '__main__', alter_sys=True)


def main(request: bytes, archive: bytes) -> None:
    """Both arguments are in base64. archive is a ZIP file of both directories, or empty."""
    req = json.loads(binascii.a2b_base64(request))
    null = os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, 0)  # what the module starts must not read its arguments
    os.close(null)
    if sys.argv[0] == '/dev/fd/3':
        os.close(3)
    if req['memory'] or req['nofile']:
        set_limits(req['memory'], req['nofile'])
    if not archive or owned(req['base']) and owned(req['extra']):
        use_directories(req)
        run(req, req['extra'])
        return
    import shutil
    import tempfile
    directory = os.path.realpath(tempfile.mkdtemp(prefix='ansible_payload_'))
    try:
        library = os.path.join(directory, 'payload.zip')
        with open(library, 'wb') as file:
            file.write(binascii.a2b_base64(archive))
        sys.path.insert(0, library)
        run(req, library)
    finally:
        shutil.rmtree(directory, ignore_errors=True)
