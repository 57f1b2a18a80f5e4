"""A new systemd host, and a controller in namespaces that reach only the lab's bridge."""
import contextlib
import itertools
import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from bench.public.project import CORE, Project

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get('VOLANT_BIN') or ROOT / 'bin').resolve()
DEPS = Path(os.environ['DEPS']).resolve()
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
PASS_LIMIT = 1800  # seconds
SYSTEM_PATH = '/usr/sbin:/usr/bin:/sbin:/bin'

# The first process of the controller's namespaces. It ends with its input, and the kernel then ends all others.
# Projects delegate tasks to localhost, so the system's directories are read-only.
INIT = '''for dir in /etc /usr /opt /var/lib; do [ ! -d $dir ] || { mount --rbind $dir $dir; mount -o remount,bind,ro $dir; }; done
ip link set lo up; echo ready; cat'''


def say(text: str) -> None:
    print(f'bench-public: {text}', file=sys.stderr, flush=True)


def call(*argv: str | Path) -> str:
    """Runs a command and returns its output."""
    return subprocess.run(argv, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True).stdout


def on_host(work: Path, script: str) -> str:
    """Runs a shell script on the host as root."""
    return call(BIN / 'volant-lab', 'exec', '--dir', work / 'lab', 'h1', '--', 'env', 'DEBIAN_FRONTEND=noninteractive', 'sh', '-ec', script)


def write_script(file: Path, line: str) -> None:
    file.write_text(f'#!/bin/sh\n{line}\n')
    file.chmod(0o755)


def write_commands(project: Project, work: Path, pid: int) -> None:
    """Writes work/enter, which runs a command as the controller, and a script for each side, plan, apply, compare and locked."""
    def expand(text: str) -> str:
        for name, path in ('project', work / 'project'), ('checkout', work / 'checkout'), ('deps', DEPS):
            text = text.replace('{' + name + '}', str(path))
        return text

    (work / 'home').mkdir()
    (work / 'ansible.cfg').touch()
    environment = {
        'PATH': f'{DEPS}/venv/bin:{SYSTEM_PATH}', 'HOME': f'{work}/home', 'USER': 'root', 'LC_ALL': 'C.UTF-8',
        'CHECKOUT': '{checkout}', 'PROJECT': '{project}', 'DEPS': '{deps}',
        'VOLANT_ANSIBLE_CORE': f'{DEPS}/venv', 'VOLANT_STATE_DIR': f'{work}/state',
        'ANSIBLE_CONFIG': f'{work}/ansible.cfg', 'ANSIBLE_COLLECTIONS_PATH': f'{work}:{DEPS}/collections',
        'ANSIBLE_PIPELINING': '1', 'ANSIBLE_PYTHON_INTERPRETER': '/usr/bin/python3',
        'ANSIBLE_NOCOLOR': '1', 'ANSIBLE_STDOUT_CALLBACK': 'default', 'ANSIBLE_DISPLAY_SKIPPED_HOSTS': '1',
    } | ({'VOLANT_CORE_BEHAVIOR': CORE} if CORE else {}) | project.environment
    enter = ['nsenter', f'--net=/proc/{pid}/ns/net', f'--mount=/proc/{pid}/ns/mnt', f'--pid=/proc/{pid}/ns/pid_for_children',
             'env', '-i', '-C', expand(project.directory), *(f'{name}={expand(value)}' for name, value in environment.items())]
    write_script(work / 'enter', f'exec {shlex.join(enter)} "$@"')
    arguments = ['-i', f'{work}/lab/inventory.ini']
    for inventory in work.glob('project/inventory*'):
        arguments += ['-i', str(inventory)]
    arguments += map(expand, project.arguments)
    strategies = next(DEPS.glob('venv/lib/*/site-packages')) / 'ansible_mitogen/plugins/strategy'
    # A plan keeps all arguments except the values of extra variables.
    values = [f'--extra-vars={value}' for option, value in itertools.pairwise(arguments) if option == '-e' and not value.startswith('@')]
    for name, command in {
        'volant': [f'{BIN}/volant', 'playbook', *arguments],
        'pipelining': ['ansible-playbook', *arguments],
        'mitogen': [f'ANSIBLE_STRATEGY_PLUGINS={strategies}', 'ANSIBLE_STRATEGY=mitogen_linear', 'ansible-playbook', *arguments],
        'plan': [f'{BIN}/volant', 'plan', '--out', f'{work}/site.plan', *arguments],
        'apply': [f'{BIN}/volant', 'apply', f'{work}/site.plan', *values],
        'compare': [f'{BIN}/volant', 'compare', '--format', 'json', *arguments],
        'locked': ['env', '--unset=VOLANT_ANSIBLE_CORE', '--unset=VOLANT_CORE_BEHAVIOR', f'PATH={SYSTEM_PATH}',
                   f'ANSIBLE_COLLECTIONS_PATH={work}', f'{BIN}/volant', 'playbook', '--locked', *arguments],
    }.items():
        write_script(work / name, f'exec {shlex.join(enter)} $EXTRA_ENV {shlex.join(command)} "$@"')


@contextlib.contextmanager
def prepared(project: Project, checkout: Path) -> Iterator[Path]:
    """Yields the directory of a prepared host and controller, and removes all of it afterward."""
    with contextlib.ExitStack() as stack:
        try:
            work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='volant-public.')))
            project.copy(checkout, work)
            down = [str(BIN / 'volant-lab'), 'down', '--dir', str(work / 'lab')]
            stack.callback(lambda: subprocess.run(down, stdout=sys.stderr, start_new_session=True))
            call(BIN / 'volant-lab', 'systemd', 'up', '--hosts', '1', '--dir', work / 'lab')
            lab = json.loads((work / 'lab/lab.json').read_text())
            init = stack.enter_context(subprocess.Popen(['unshare', '--net', '--pid', '--kill-child', '--mount-proc', 'sh', '-ec', INIT],
                                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True))
            if not init.stdout or not init.stdout.readline():
                raise subprocess.CalledProcessError(init.wait(), 'unshare')
            link = lab['bridge'] + 'c'
            call('ip', 'link', 'add', link, 'master', lab['bridge'], 'up', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', str(init.pid))
            call('nsenter', '-t', str(init.pid), '-n', 'sh', '-ec', f'ip address add {lab["subnet"]}.2/24 dev eth0; ip link set eth0 up')
            write_commands(project, work, init.pid)
            on_host(work, 'apt-get update -qq')
            if (script := work / 'project/prepare-host.sh').exists():
                on_host(work, script.read_text())
            if (script := work / 'project/prepare-controller.sh').exists():
                call(work / 'enter', 'sh', '-e', script)
            yield work
        finally:  # A second interrupt must not stop the cleanup.
            mask = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
            stack.close()
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def downloaded(work: Path, since: float) -> bool:
    """Reports whether the lab's proxy fetched a package of this host from the mirror after that time."""
    cache = Path(os.environ.get('XDG_CACHE_HOME') or Path.home() / '.cache') / 'volant-lab/packages'
    fetched = {file.name.split('_')[0] for file in cache.rglob('*.deb') if file.stat().st_mtime > since}
    return bool(fetched) and not fetched.isdisjoint(on_host(work, "dpkg-query -W -f '${Package} '").split())
