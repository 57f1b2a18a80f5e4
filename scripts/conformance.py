#!/usr/bin/env python3
"""Run ansible-core's own integration targets, unmodified, and say which pass.

A target is run as ansible-test runs it: its runme.sh, or a play over its role, in a fresh copy of the
targets it needs, with a local `testhost` in the inventory and ansible-test's environment. Except with
--fast, each target gets a throw-away system, which requires root: an overlay of this system without a
network, or a host of the lab.

A target that does not pass has failed, unless conformance_entries.py lists that very failure.
Exit status: 0 on success; 1 if a failure is not listed, a listed target passes, or less than 97% of the whole
suite's applicable targets pass; 2 for a usage error.
"""
import argparse
import concurrent.futures
import dataclasses
import fnmatch
import hashlib
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True  # no __pycache__ in the checkout
import conformance_entries
import conformance_results as results

# Quick ones that every change is tried with; Python plugins, networks and root are not needed.
FAST = '''
any_errors_fatal args changed_when check_mode conditionals debug environment failed_when group_by hash
hosts_field ignore_errors import_tasks include_vars-ad-hoc
include_when_parent_is_dynamic include_when_parent_is_static includes inventory-invalid-group
inventory_constructed inventory_ini inventory_yaml limit_inventory lookup_dict lookup_file lookup_fileglob
lookup_indexed_items lookup_inventory_hostnames lookup_items lookup_lines lookup_list lookup_nested
lookup_pipe lookup_random_choice lookup_sequence lookup_subelements lookup_template lookup_together
lookup_varnames loop_control parsing path_lookups register roles_var_inheritance special_vars
special_vars_hosts split strategy_free strategy_host_pinned strategy_linear tags task_ordering
templating_lookups templating_settings test_files unvault var_inheritance vars_files
'''.split()

# The same for the newest ansible-core: what it changed or added.
FAST_NEWEST = '''
break_when callback_minimal changed_when conditionals failed_when loop-validation play_arg_spec register_projections
secret_masking_filter secret_masking_lookup secret_masking_module_python templating-syntax-errors
'''.split()

# They need services, a journal, a name of their own or a package mirror: a host that runs systemd.
BOOTED = {'cron', 'hostname', 'module_no_log', 'package', 'package_facts', 'reboot', 'service', 'service_facts', 'systemd'}

# They need a host that is not the controller: it is reached by SSH.
REMOTE = {'fetch', 'ssh_agent'}

# They measure time or race with something. After a failure beside other targets, each is run once more, alone.
TIMED = set('''
any_errors_fatal async async_extra_data async_fail become_su builtin_vars_prompt callback_default cli connection_ssh
debugger expect fork_safe_stdio gathering_facts handler_race pause signal_propagation strategy_free strategy_host_pinned
task-timeout throttle until wait_for wait_for_connection
'''.split())

INTERRUPTED = threading.Event()


class Target:
    """One target: what it needs and how it is run."""

    def __init__(self, suite, name):
        self.name = name
        self.path = os.path.join(suite, name)
        self.aliases = read_aliases(os.path.join(self.path, 'aliases'))
        self.script = next((s for s in ('runme.sh', 'runme.py') if os.path.exists(os.path.join(self.path, s))), None)

    def listed(self, kind):
        """The names of aliases such as needs/target/NAME."""
        return [a.split('/')[2] for a in self.aliases if a.startswith(kind + '/')]

    def setups(self):
        return self.listed('setup/once') + self.listed('setup/always')


def read_aliases(path):
    if not os.path.exists(path):
        return []
    with open(path, encoding='utf-8') as f:
        lines = [line.split('#')[0].strip() for line in f]
    return [line for line in lines if line]


def needed(suite, name):
    """The names of the targets that must lie beside name, itself included."""
    every = sorted(os.listdir(suite))
    hidden = [n for n in every if results.is_helper(n, Target(suite, n).aliases)]
    done, todo = set(), [name]
    while todo:
        current = todo.pop()
        if current in done or not os.path.isdir(os.path.join(suite, current)):
            continue
        done.add(current)
        target = Target(suite, current)
        todo += target.setups() + target.listed('needs/target')
        meta = os.path.join(target.path, 'meta')
        for folder, folders, files in os.walk(target.path):
            for entry in folders + files:
                path = os.path.join(folder, entry)
                if os.path.islink(path):
                    real = os.path.realpath(path)
                    if real.startswith(os.path.realpath(suite) + os.sep):
                        todo.append(os.path.relpath(real, os.path.realpath(suite)).split(os.sep)[0])
                elif folder == meta and entry in files:
                    with open(path, encoding='utf-8', errors='replace') as f:
                        text = '\n'.join(line for line in f if not line.lstrip().startswith('#'))
                    todo += [n for n in hidden if n in text]
    return sorted(done)


# ---------------------------------------------------------------- one target, inside its sandbox
def run_inside(job):
    """Run one target here and now; the status of the process is its outcome."""
    root = os.path.join(job['work'], '%s-\u00c5\u00d1\u015a\u00cc\u03b2\u0141\u00c8' % job['target'])
    if 'no/temp_unicode' in Target(job['suite'], job['target']).aliases:
        root = os.path.join(job['work'], job['target'] + '-ansible')
    integration = os.path.join(root, 'test', 'integration')
    targets = os.path.join(integration, 'targets')
    os.makedirs(targets)
    job['collections'] = []
    for name in needed(job['suite'], job['target']):
        shutil.copytree(os.path.join(job['suite'], name), os.path.join(targets, name), symlinks=True)
        if os.path.isdir(os.path.join(targets, name, 'ansible_collections', 'ansible_test', name.replace('-', '_'))):
            job['collections'].append(os.path.join(targets, name))
        for path in [a[len('needs/file/'):] for a in Target(job['suite'], name).aliases if a.startswith('needs/file/')]:
            source = os.path.join(job['suite'], '..', '..', '..', path)
            if os.path.exists(source):  # the source distribution lacks some
                os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
                shutil.copy(source, os.path.join(root, path))
    if job['target'] == 'module_utils':  # it expects to lie below the home directory, which it closes to other users
        os.chmod(root, 0o700)
    config = os.path.join(integration, 'integration.cfg')
    open(config, 'w', encoding='utf-8').close()
    inventory = os.path.join(integration, 'inventory')
    python = os.path.join(job['reference'], 'bin', 'python')
    with open(inventory, 'w', encoding='utf-8') as f:
        on_host = '/usr/bin/python3' if job['target'] == 'package_facts' else python  # it imports apt with an empty PATH
        way = 'ansible_connection="local"'
        if job['target'] in REMOTE:
            way = 'ansible_host="127.0.0.1" ansible_user="root"'
        f.write('[testgroup]\ntesthost %s ansible_pipelining="yes" ansible_python_interpreter="%s"\n' % (way, on_host))
    output = os.path.join(job['work'], 'output_dir')
    target = Target(job['suite'], job['target'])
    for name in target.setups() + [job['target']]:
        shutil.rmtree(output, ignore_errors=True)
        os.makedirs(output)
        code = run_target(job, Target(job['suite'], name), root, integration, inventory, config, output, python)
        if code:
            if name != job['target']:
                print('conformance: the setup target %s failed' % name, flush=True)
            return code
    return 0


def make_injector(job, injector):
    """The commands that ansible-test puts first on PATH."""
    site = os.path.dirname(job['package'])
    source = os.path.join(site, 'ansible_test', '_util', 'target', 'injector')
    os.makedirs(injector)
    # With ansible-test, a target's virtual environment sees the packages that ansible-core requires.
    share = 'echo "%s" > "${OUTPUT_DIR}/venv/lib/python${ANSIBLE_TEST_PYTHON_VERSION}/site-packages/controller.pth"\n' % site
    for name, before, after in (('virtualenv.sh', '', share), ('python.py', '#!/usr/bin/env python\n', '')):
        with open(os.path.join(source, name), encoding='utf-8') as original, open(os.path.join(injector, name), 'w', encoding='utf-8') as f:
            f.write(before + original.read() + after)
    os.chmod(os.path.join(injector, 'python.py'), 0o755)
    if not job['bin']:  # ansible-core runs in the Python that is first on PATH
        for name in fnmatch.filter(os.listdir(os.path.join(job['reference'], 'bin')), 'ansible*'):
            os.symlink('python.py', os.path.join(injector, name))


def run_target(job, target, root, integration, inventory, config, output, python):
    targets = os.path.join(integration, 'targets')
    paths = [os.path.join(job['reference'], 'bin'), '/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']
    if job['bin']:
        paths.insert(0, job['bin'])
    packages, injector = os.path.join(job['work'], 'packages'), os.path.join(job['work'], 'injector')
    if not os.path.exists(packages):
        os.makedirs(packages)
        os.symlink(job['package'], os.path.join(packages, 'ansible'))
        make_injector(job, injector)
    if target.name == 'ansible-pull':  # it commits the output of `date` twice, and needs a second to pass in between
        with open(os.open(os.path.join(injector, 'date'), os.O_WRONLY | os.O_CREAT, 0o755), 'w', encoding='utf-8') as f:
            f.write('#!/bin/sh\nsleep 1\nexec /bin/date "$@"\n')
    paths.insert(0, injector)
    version = '%d.%d' % tuple(job['version'])
    home = os.environ['HOME']
    # A system that stays keeps nothing. module_utils closes the home directory to other users, and Python may be in root's.
    if job['private_home'] or job['target'] == 'module_utils':
        home = os.path.join(job['work'], 'home')
        os.makedirs(home, exist_ok=True)
    env = dict(
        LC_ALL='C.UTF-8', HOME=home, PATH=':'.join(paths), PYTHONPATH=packages, PAGER='/bin/cat',
        ANSIBLE_PYTHON_MODULE_RLIMIT_NOFILE='1024', ANSIBLE_FORCE_COLOR='false', ANSIBLE_FORCE_HANDLERS='true',
        ANSIBLE_HOST_PATTERN_MISMATCH='error', ANSIBLE_INVENTORY='/dev/null', ANSIBLE_DEPRECATION_WARNINGS='false',
        ANSIBLE_HOST_KEY_CHECKING='false', ANSIBLE_RETRY_FILES_ENABLED='false', ANSIBLE_DISPLAY_TRACEBACK='never',
        ANSIBLE_CONFIG=config, ANSIBLE_LIBRARY=job['modules'], ANSIBLE_DEVEL_WARNING='false',
        ANSIBLE_WORKER_SHUTDOWN_POLL_COUNT='100', ANSIBLE_WORKER_SHUTDOWN_POLL_DELAY='0.1',
        ANSIBLE_TEST_ANSIBLE_LIB_ROOT=job['package'],
        ANSIBLE_PYTHON_INTERPRETER='/set/ansible_python_interpreter/in/inventory',
        JUNIT_OUTPUT_DIR=os.path.join(job['work'], 'junit'), JUNIT_TASK_RELATIVE_PATH=root,
        JUNIT_REPLACE_OUT_OF_TREE_PATH='out-of-tree:', ANSIBLE_CALLBACKS_ENABLED='junit',
        ANSIBLE_TEST_CI='', ANSIBLE_TEST_COVERAGE='', ANSIBLE_TEST_ANSIBLE_VERSION=job['core'],
        ANSIBLE_TEST_PYTHON_VERSION=version, ANSIBLE_TEST_PYTHON_INTERPRETER=python,
        OUTPUT_DIR=output, INVENTORY_PATH=inventory, VOLANT_ANSIBLE_CORE=job['reference'], VOLANT_CORE_BEHAVIOR='auto',
    )
    if job['collections']:
        env['ANSIBLE_COLLECTIONS_PATH'] = ':'.join(job['collections'])
    if job['sandbox']:  # it has no network
        env.update(PIP_NO_INDEX='1', PIP_FIND_LINKS=job['wheels'])
    for alias in target.aliases:
        if alias.startswith('env/set/'):
            key, value = alias[len('env/set/'):].split('/', 1)
            env[key] = value
    if target.script:
        cwd = os.path.join(targets, target.name)
        command = ['./' + target.script]
    else:
        cwd = integration
        env['ANSIBLE_ROLES_PATH'] = targets
        play = dict(hosts='testhost', gather_facts='gather_facts/no' not in target.aliases, vars_files=[],
                    vars=dict(output_dir=output), roles=[target.name])
        playbook = '%s-run.yml' % target.name
        with open(os.path.join(cwd, playbook), 'w', encoding='utf-8') as f:
            f.write(json.dumps([play], indent=4, sort_keys=True))
        command = ['ansible-playbook', playbook, '-i', os.path.relpath(inventory, integration)]
    env['ANSIBLE_PLAYBOOK_DIR'] = cwd
    return subprocess.call(command, cwd=cwd, env=env, stdin=subprocess.DEVNULL)


# ---------------------------------------------------------------- the throw-away system around it
def overlay(base, upper, work, content):
    """A writable view of this system at base/root, which is also returned; the directory content lies above it."""
    root = os.path.join(base, 'root')
    sh('mount', '--make-rprivate', '/')
    sh('mount', '-t', 'tmpfs', '-o', 'size=4g', 'tmpfs', base)
    for path in (root, upper or os.path.join(base, 'upper'), work or os.path.join(base, 'work')):
        os.makedirs(path, exist_ok=True)
    lower = '/'
    if content:  # a directory below / cannot be a second lower layer, but a file system that shows it can
        view, empty = os.path.join(base, 'content'), os.path.join(base, 'empty')
        os.mkdir(view)
        os.mkdir(empty)
        sh('mount', '-t', 'overlay', 'overlay', '-o', 'lowerdir=%s:%s' % (content, empty), view)
        lower = view + ':/'
    sh('mount', '-t', 'overlay', 'overlay', '-o', 'lowerdir=%s,upperdir=%s,workdir=%s' % (lower,
        upper or os.path.join(base, 'upper'), work or os.path.join(base, 'work')), root)
    for name in ('dev', 'sys'):
        sh('mount', '--rbind', '/' + name, os.path.join(root, name))
    sh('mount', '-t', 'proc', 'proc', os.path.join(root, 'proc'))
    sh('mount', '-t', 'tmpfs', 'tmpfs', os.path.join(root, 'run'))
    os.mkdir(os.path.join(root, 'run', 'lock'))
    os.chmod(os.path.join(root, 'run', 'lock'), 0o1777)
    if content:  # the view does not show that the layer removes them
        sh('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', os.path.join(root, 'var/lib/apt/lists'))
    return root


def enter(job):
    """In new namespaces: a writable overlay of / that is gone with us; then the target."""
    root = overlay(job['sandbox'], '', '', job['layer'])
    os.chroot(root)
    os.chdir('/')
    os.environ['HOME'] = os.path.expanduser('~root')  # where ssh and sshd look for keys
    os.makedirs(job['work'])
    os.chmod(job['work'], 0o755)
    sh('ip', 'link', 'set', 'lo', 'up')
    if job['target'] == 'facts_linux_network':
        add_interface()
    install_key(job['key'])
    for path in map(os.path.expanduser, ('~/.ansible', '~/.local/state/volant', '/etc/ansible')):  # of this machine's own runs
        if os.path.isdir(path):
            sh('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', path)
    for path in (job['reference'], job['bin'], os.path.realpath(os.path.join(job['reference'], 'bin', 'python'))):
        while (path := os.path.dirname(path)) not in ('', '/'):  # other users run these, even from root's home
            if not os.stat(path).st_mode & 0o001:
                os.chmod(path, os.stat(path).st_mode | 0o001)
    if job['ssh']:
        serve_ssh()
    return run_inside(job)


def add_interface():
    """Add an interface with a default route. Both ends are in this namespace, so it leads nowhere."""
    sh('mount', '-t', 'sysfs', 'sysfs', '/sys')  # shows this namespace's interfaces
    sh('ip', 'link', 'add', 'eth0', 'up', 'type', 'veth', 'peer', 'name', 'peer0')
    sh('ip', 'link', 'set', 'peer0', 'up')
    sh('ip', 'address', 'add', '192.0.2.2/24', 'dev', 'eth0')
    sh('ip', 'route', 'add', 'default', 'via', '192.0.2.1')


def install_key(source):
    """A key that logs in to this very system."""
    home = os.path.join(os.environ['HOME'], '.ssh')
    shutil.rmtree(home, ignore_errors=True)
    os.makedirs(home, 0o700)
    key = os.path.join(home, 'id_rsa')
    shutil.copy(source, key)
    shutil.copy(source + '.pub', key + '.pub')
    shutil.copy(key + '.pub', os.path.join(home, 'authorized_keys'))


def serve_ssh():
    """An SSH server on this namespace's own loopback that takes us without asking."""
    home = os.path.join(os.environ['HOME'], '.ssh')
    os.makedirs('/run/sshd')
    sh('/usr/sbin/sshd')
    with open(os.path.join(home, 'known_hosts'), 'wb') as known:
        for _ in range(50):
            scan = subprocess.run(['ssh-keyscan', 'localhost', '127.0.0.1'], capture_output=True, check=False)
            if scan.stdout:
                known.write(scan.stdout)
                break
            time.sleep(0.1)


# What targets expect of a system, as images of ansible-test have it.
PACKAGES = ('acl apache2 bzip2 cron debconf-utils git gnupg iproute2 iptables libapache2-mod-svn libuser locales openssh-client '
            'openssh-server sshpass subversion sudo unzip xz-utils zip zstd')


def build(job):
    """In new namespaces: what targets expect of a system and this one lacks, as a layer above it."""
    root = overlay(job['sandbox'], os.path.join(job['build'], 'upper'), os.path.join(job['build'], 'work'), '')
    policy = os.path.join(root, 'usr/sbin/policy-rc.d')
    with open(policy, 'w', encoding='utf-8') as f:
        f.write('#!/bin/sh\nexit 101\n')
    os.chmod(policy, 0o755)
    code = subprocess.call(['chroot', root, 'sh', '-c', 'export DEBIAN_FRONTEND=noninteractive; apt-get update -qq && '
                            'apt-get install -y -qq --no-install-recommends %s '
                            '&& localedef -i en_US -f UTF-8 en_US.UTF-8 && ssh-keygen -A && apt-get clean && rm -rf /var/lib/apt/lists/*' % job['packages']])
    os.unlink(policy)
    return code


def sh(*command):
    subprocess.run(command, check=True)


def can_sandbox():
    if os.geteuid() != 0 or not shutil.which('unshare'):
        return False
    return subprocess.run(['unshare', '-m', '-p', '-f', 'true'], capture_output=True, check=False).returncode == 0


def layer(cache, packages=PACKAGES):
    """The layer of packages for the sandbox, made once; '' where it cannot be made."""
    if not shutil.which('apt-get'):
        print('conformance: the throw-away systems require apt-get', flush=True)
        return ''
    path = os.path.abspath(os.path.join(cache, 'layer'))
    upper, stamp = os.path.join(path, 'upper'), os.path.join(path, 'stamp')
    below = hashlib.sha256(packages.encode())  # a layer above another set of packages would undo that one
    if os.path.exists('/var/lib/dpkg/status'):
        with open('/var/lib/dpkg/status', 'rb') as f:
            below.update(f.read())
    if not os.path.exists(stamp) or open(stamp, encoding='utf-8').read() != below.hexdigest():
        shutil.rmtree(path, ignore_errors=True)
    if not os.path.exists(os.path.join(upper, 'usr/sbin/sshd')):
        base = '/tmp/conformance-layer-%d' % os.getpid()
        os.mkdir(base)
        job = dict(build=path, sandbox=base, packages=packages)
        code, _ = run_one(job, os.path.join(cache, 'layer.log'), 600)
        os.rmdir(base)
        if code:
            print('conformance: the layer of packages could not be made, see layer.log', flush=True)
            shutil.rmtree(path, ignore_errors=True)
            return ''
        with open(stamp, 'w', encoding='utf-8') as f:
            f.write(below.hexdigest())
    return upper if os.path.exists(os.path.join(upper, 'usr/sbin/sshd')) else ''


def run_one(job, log, timeout, host=None):
    """Run job in a process (and system) of its own; the outcome is (status or None, seconds)."""
    self = [sys.executable, os.path.abspath(__file__), '--inside', json.dumps(job)]
    if host:
        self = host.command('python3', HOST + '/conformance.py', '--inside', json.dumps(job))
    elif job['sandbox']:
        self = ['unshare', '-m', '-p', '-f', '--kill-child'] + ([] if 'build' in job else ['-n']) + self
    began = time.monotonic()
    with open(log, 'wb') as out:
        child = subprocess.Popen(self, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, start_new_session=True)
        try:
            while child.poll() is None and time.monotonic() - began < timeout:
                if INTERRUPTED.wait(0.02):
                    raise KeyboardInterrupt
            code = child.returncode
        finally:
            try:
                os.killpg(child.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            child.wait()
    return code, time.monotonic() - began


# ---------------------------------------------------------------- a host that runs systemd, for those that need one
HOST = '/opt/conformance'  # where the host has the suite, the reference and the commands
INSTALLING = threading.Lock()  # guards the packages that all hosts get


class Host:
    """A throw-away host of volant-lab, prepared to be the controller and the target in one."""

    def __init__(self, lab, base):
        self.lab, self.dir = os.path.abspath(lab), base

    def command(self, *words):
        return [self.lab, 'exec', '--dir', self.dir, 'h1'] + list(words)

    def run(self, *words, **more):
        return subprocess.run(self.command(*words), check=True, **more)

    def __enter__(self):
        subprocess.run([self.lab, 'systemd', 'up', '--hosts', '1', '--dir', self.dir], check=True,
                       stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        return self

    def __exit__(self, *_):
        subprocess.run([self.lab, 'down', '--dir', self.dir], check=False, capture_output=True)
        shutil.rmtree(self.dir, ignore_errors=True)

    def prepare(self, target, suite, reference, core, cache, shims):
        """Give the host what a controller needs; the facts of its reference."""
        out = self.run('python3', '-c', 'import sys; print("%d.%d" % sys.version_info[:2])', capture_output=True, text=True)
        version = out.stdout.strip()
        site = os.path.join(os.path.abspath(cache), 'host-python%s-%s' % (version, core))
        with INSTALLING:
            if not os.path.exists(site):
                shutil.rmtree(site + '.new', ignore_errors=True)
                sh(os.path.join(reference, 'bin', 'pip'), 'install', '-q', '--disable-pip-version-check', '--python-version', version,
                   '--only-binary=:all:', '--target', site + '.new', 'ansible-core==' + core, 'cryptography<51', 'passlib', 'bcrypt')
                os.rename(site + '.new', site)
        packages = '%s/venv/lib/python%s/site-packages' % (HOST, version)
        self.run('sh', '-c', 'mkdir -p %s && python3 -m venv --without-pip %s/venv' % (HOST, HOST))
        root = os.path.dirname(os.path.dirname(os.path.dirname(suite)))
        self.send(root, ['test/integration/targets/' + n for n in needed(suite, target)] + ['test/support/integration'], HOST)
        self.send(site, ['.'], packages)
        self.send(os.path.dirname(os.path.abspath(__file__)), ['conformance.py', 'conformance_entries.py', 'conformance_results.py'], HOST)
        self.run('sh', '-c', 'cd %s/venv/bin && for f in %s/bin/ansible*; do { echo "#!%s/venv/bin/python"; tail -n +2 $f; } > ${f##*/}; '
                 'chmod 755 ${f##*/}; done; mkdir -p ~/.ssh' % (HOST, packages, HOST))
        if shims:
            volant = os.path.realpath(os.path.join(shims, 'ansible-playbook'))
            self.send(os.path.dirname(volant), [os.path.basename(volant)], HOST + '/bin')
            self.run(HOST + '/bin/' + os.path.basename(volant), 'shims', HOST + '/shims', stdout=subprocess.DEVNULL)
        return packages + '/ansible', [int(n) for n in version.split('.')]

    def send(self, folder, names, dest):
        tar = subprocess.Popen(['tar', '-C', folder, '-cf', '-'] + names, stdout=subprocess.PIPE)
        self.run('sh', '-c', 'mkdir -p %s && tar -C %s -xf -' % (dest, dest), stdin=tar.stdout)
        if tar.wait():
            raise RuntimeError('tar could not read ' + folder)


def run_booted(job, options, log):
    """Run job on a host of its own that runs systemd."""
    with Host(options.lab, job['work'] + '.lab') as host:
        package, version = host.prepare(job['target'], job['suite'], job['reference'], job['core'], options.cache, job['bin'])
        inner = dict(job, sandbox='', ssh=False, suite=HOST + '/test/integration/targets', reference=HOST + '/venv', package=package,
                     version=version, bin=HOST + '/shims' if job['bin'] else '',
                     modules=HOST + '/test/support/integration/plugins/modules')
        return run_one(inner, log, options.timeout, host)


# ---------------------------------------------------------------- the results
def obstacle(target: Target, options: argparse.Namespace) -> str:
    """Why this machine cannot run the target; empty if it can."""
    if options.sandboxed:
        return 'requires volant-lab (--lab)' if target.name in BOOTED and not options.lab else ''
    return '' if target.name in FAST + FAST_NEWEST else 'requires a throw-away system (root, without --fast)'


class Run:
    """The targets of one invocation and their recorded exit statuses."""

    def __init__(self, options, job, entries):
        self.options, self.job, self.entries = options, job, entries
        kind = ('fast-' if options.fast else '') + ('' if options.bin else 'reference-')
        self.logs = os.path.abspath(os.path.join(options.cache, kind + 'logs'))
        os.makedirs(self.logs, exist_ok=True)
        self.path = os.path.join(options.cache, kind + 'runs.json')
        self.records = load(self.path)  # by target: seconds, and unless it is outdated, code, build and retried
        self.build = volant_version(options.bin) if options.bin else ''

    def log(self, name):
        return os.path.join(self.logs, name + '.log')

    def excluded(self, name):
        """The reason why the target does not apply; empty if it does."""
        entry = self.entries.get(name)
        if entry and not entry.ending:
            return entry.reason
        return results.out_of_scope(name, Target(self.job['suite'], name).aliases)

    def result(self, name):
        """The latest result of a target, by today's entries; None if it has none."""
        if self.options.bin and self.excluded(name):
            return results.Result('n/a', self.excluded(name))
        record = self.records.get(name, {})
        if 'code' not in record or not os.path.exists(self.log(name)):
            return None
        if record['obstacle']:
            return results.Result('failed', 'Not run: ' + record['obstacle'], True)
        evaluate = results.evaluate if self.options.bin else results.evaluate_core
        with open(self.log(name), encoding='utf-8', errors='replace') as f:
            result = evaluate(record['code'], f.read(), self.entries.get(name))
        if record['retried'] and result == results.Result('passed'):
            return dataclasses.replace(result, reason='Depends on timing: failed beside other targets, then passed alone.')
        return result

    def attempt(self, name):
        """Run one target; the record of that."""
        target = Target(self.job['suite'], name)
        work = '/tmp/conformance-%d-%s' % (os.getpid(), name)
        job = dict(self.job, target=name, work=work, sandbox=work + '.system' if self.options.sandboxed else '',
                   ssh='needs/ssh' in target.aliases or name in REMOTE)
        record = dict(code=None, seconds=0, build=self.build, obstacle=obstacle(target, self.options))
        open(self.log(name), 'wb').close()
        if record['obstacle']:
            return record
        began = time.monotonic()
        os.mkdir(job['sandbox'] or work)
        try:
            if name in BOOTED:
                record['code'], _ = run_booted(job, self.options, self.log(name))
            else:
                record['code'], _ = run_one(job, self.log(name), self.options.timeout)
        except subprocess.CalledProcessError as e:
            record['obstacle'] = '%s %s' % (e, (e.stderr or b'')[-500:])
        finally:
            shutil.rmtree(job['sandbox'] or work, ignore_errors=True)
        return dict(record, seconds=round(time.monotonic() - began, 1))

    def finish(self, name, record, retried=False):
        """Record and print the result of a target."""
        self.records[name] = dict(record, retried=retried)
        save(self.path, {**load(self.path), name: self.records[name]})
        result = self.result(name)
        print(('%-34s %-8s %5.0f s  %s' % (name, result.outcome, record['seconds'], result.reason)).rstrip(), flush=True)
        if result.excerpt:
            print('%s\n    The whole log is %s' % (result.excerpt, self.log(name)), flush=True)

    def run(self, names):
        """Run the targets, the longest first."""
        for name in set(names) & set(self.records):
            self.records[name] = dict(seconds=self.records[name]['seconds'])
        save(self.path, self.records)
        if self.options.jobs > 1:
            guess = dict.fromkeys(TIMED | BOOTED, 60)
            names = sorted(names, key=lambda n: -self.records.get(n, {}).get('seconds', guess.get(n, 10)))
        with concurrent.futures.ThreadPoolExecutor(self.options.jobs) as pool:
            try:
                started = {pool.submit(self.attempt, name): name for name in names}
                for future in concurrent.futures.as_completed(started):
                    self.finish(started[future], future.result())
            except BaseException:
                INTERRUPTED.set()
                pool.shutdown(cancel_futures=True)
                raise
        if self.options.jobs > 1 and len(names) > 1:
            for name in names:
                if name in TIMED and self.result(name).is_error and self.records[name]['code'] != 0:
                    print('conformance: running %s again, alone' % name, flush=True)
                    self.finish(name, self.attempt(name), retried=True)


def volant_version(shims: str) -> str:
    volant = os.path.realpath(os.path.join(shims, 'ansible-playbook'))
    return subprocess.run([volant, 'version'], check=True, capture_output=True, text=True).stdout.split()[1]


def load(path):
    if not os.path.exists(path):
        return {}
    with open(path, encoding='utf-8') as f:
        return json.load(f)


def save(path, value):
    with open(path + '.new', 'w', encoding='utf-8') as f:
        json.dump(value, f, indent=1, sort_keys=True)
        f.write('\n')
    os.replace(path + '.new', path)


def chosen(suite, patterns):
    names = [n for n in sorted(os.listdir(suite)) if not results.is_helper(n, Target(suite, n).aliases)]
    out = []
    for pattern in patterns:
        found = fnmatch.filter(names, pattern)
        if not found:
            raise LookupError('no target matches %r' % pattern)
        out += [n for n in found if n not in out]
    return out


def facts(reference):
    """Where the reference's package lies, its release and its Python's version."""
    code = ('import json, sys, os, ansible, ansible.release as r; '
            'print(json.dumps([os.path.dirname(ansible.__file__), r.__version__, sys.version_info[:2]]))')
    out = subprocess.run([os.path.join(reference, 'bin', 'python'), '-c', code], check=True, capture_output=True)
    return json.loads(out.stdout)


def main():
    if len(sys.argv) == 3 and sys.argv[1] == '--inside':
        job = json.loads(sys.argv[2])
        # The usual limit of a login, and the one that ansible-test sets for modules. With another, commands would run in Python.
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(1024, hard), hard))
        return build(job) if 'build' in job else enter(job) if job['sandbox'] else run_inside(job)
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--suite', required=True, help='an unpacked source distribution of ansible-core')
    parser.add_argument('--reference', required=True, help='a virtual environment with that ansible-core')
    parser.add_argument('--bin', help="the directory of Volant's shims; if empty, ansible-core itself runs")
    parser.add_argument('--cache', default='.cache/conformance', help='the directory for logs and results; targets install from its wheels/')
    parser.add_argument('--layer', help='the directory for the layer of packages, which versions can share; --cache by default')
    parser.add_argument('--doc', help="rewrite this version's section of that page, from the latest result of every target")
    parser.add_argument('--timeout', type=float, default=600, help='seconds for each target')
    parser.add_argument('--lab', help='the volant-lab program, for targets that need systemd')
    parser.add_argument('--fast', action='store_true', help='only the quick targets that need no root')
    parser.add_argument('--newest', action='store_true', help='with --fast: those for the newest ansible-core')
    parser.add_argument('--jobs', type=int, default=1, help='how many targets run at once')
    parser.add_argument('--continue', dest='resume', action='store_true', help='keep the results so far, except failures that are not listed')
    parser.add_argument('--core-fails', action='store_true', help='run ansible-core on the targets that it is listed to fail')
    parser.add_argument('target', nargs='*', help='names or patterns; all by default')
    options = parser.parse_args()
    suite = os.path.abspath(os.path.join(options.suite, 'test', 'integration', 'targets'))
    if not os.path.isdir(suite):
        parser.error('%s holds no integration targets' % options.suite)
    reference = os.path.abspath(options.reference)
    package, core, version = facts(reference)
    entries = results.for_version(conformance_entries.ENTRIES, '.'.join(core.split('.')[:2]))
    every = chosen(suite, ['*'])
    quick = FAST_NEWEST if options.newest else FAST
    try:
        names = chosen(suite, options.target or (quick if options.fast else ['*']))
    except LookupError as e:
        parser.error(str(e))
    if options.core_fails:
        options.bin, names = '', [n for n in names if n in entries and entries[n].core_fails]
    if options.doc and (options.fast or not options.bin):
        parser.error('--doc requires --bin and cannot be combined with --fast or --core-fails')
    if options.jobs < 1:
        parser.error('--jobs must be at least 1')
    options.sandboxed = not options.fast and can_sandbox()
    os.makedirs(options.cache, exist_ok=True)
    packages = layer(options.layer or options.cache) if options.sandboxed else ''
    if options.sandboxed and not packages:
        return 1
    key = os.path.abspath(os.path.join(options.cache, 'id_rsa'))
    if options.sandboxed and not os.path.exists(key):
        sh('ssh-keygen', '-q', '-t', 'rsa', '-b', '2048', '-N', '', '-f', key)
    run = Run(options, dict(
        suite=suite, reference=reference, bin=os.path.abspath(options.bin) if options.bin else '', package=package, core=core,
        version=version, private_home=not options.sandboxed, layer=packages and os.path.realpath(packages), key=key,
        wheels=os.path.abspath(os.path.join(options.cache, 'wheels')),
        modules=os.path.join(os.path.dirname(os.path.dirname(suite)), 'support', 'integration', 'plugins', 'modules')), entries)
    if options.bin:
        todo = [n for n in names if not run.excluded(n)]
    else:
        todo = names = [n for n in names if not results.out_of_scope(n, Target(suite, n).aliases)]
    if options.resume:
        todo = [n for n in todo if not run.result(n) or run.result(n).is_error]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        run.run(todo)
    except KeyboardInterrupt:
        print('conformance: interrupted; --continue runs the remaining targets', file=sys.stderr)
        return 130
    if options.doc:
        latest = {n: run.result(n) for n in every}
        if missing := [n for n in every if not latest[n]]:
            parser.error('--doc requires a result for every target; run ' + ' '.join(missing))
        with open(options.doc, encoding='utf-8') as f:
            page = results.update_page(f.read(), core, latest, [run.records[n]['build'] for n in every if not run.excluded(n)])
        with open(options.doc, 'w', encoding='utf-8') as f:
            f.write(page)
    return report({n: run.result(n) for n in names}, core, whole=names == every, named=bool(options.target))


def report(latest, core, whole, named):
    """Print the targets that did not pass and the summary; the exit status."""
    for name, result in latest.items():
        if result.reason and (named if result.outcome == 'n/a' else not named):
            print('%-34s %-8s %s' % (name, result.outcome, result.reason))
    print('conformance: ansible-core %s: %s' % (core, results.summary(latest.values())))
    errors = [name for name, result in latest.items() if result.is_error]
    if errors:
        print('conformance: these results are not as listed in conformance_entries.py: ' + ' '.join(errors))
    too_few = whole and not results.meets_goal(latest.values())
    if too_few:
        print('conformance: at least %d%% of the applicable targets must pass' % results.REQUIRED_PERCENT)
    return 1 if errors or too_few else 0


if __name__ == '__main__':
    sys.exit(main())
