#!/usr/bin/env python3
"""runs.py [SECTION...]: whole runs beside ansible-core, for docs/develop/benchmarks.md, as text and as JSON in dist/bench.json.

Sections: roles ordinary cold modules community budget before memory many workload fleet first. Needs root (systemd hosts), and what
bench/runs.sh prepares. RUNS (3), HOSTS (20), TASKS (100), MODULES and FLEET (10,100,1000) change how much is measured.
"""
import json
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
os.chdir(ROOT)
ENV = dict(os.environ, ANSIBLE_NOCOLOR='1', PATH=ROOT + '/bin:' + os.environ['PATH'])
RUNS = int(ENV.get('RUNS', '3'))
TASKS = int(ENV.get('TASKS', '100'))
REFERENCE = ENV['BENCH_ANSIBLE']  # ansible-playbook of the reference
MITOGEN = ENV.get('BENCH_MITOGEN', '')  # ansible-playbook with Mitogen beside it
RESULTS, OVER = {}, []
TICK = os.sysconf('SC_CLK_TCK')


def run(argv, env=None, check=True):
    """Runs a command: seconds, processor seconds of it and its children, output."""
    before, start = os.times(), time.perf_counter()
    done = subprocess.run(argv, env=dict(ENV, **(env or {})), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    wall, after = time.perf_counter() - start, os.times()
    if check and done.returncode:
        sys.exit('%s\nexit code %d\n%s%s' % (' '.join(argv), done.returncode, done.stdout[-3000:], done.stderr[-3000:]))
    return wall, after.children_user + after.children_system - before.children_user - before.children_system, done


def processes(name):
    """The processes whose name begins so: pid -> (processor seconds, its waited-for children included, resident MB)."""
    found = {}
    for pid in filter(str.isdigit, os.listdir('/proc')):
        try:
            stat = open('/proc/%s/stat' % pid).read()
            if not stat[stat.index('(') + 1:].startswith(name):  # agents are called volant-agent-ab12
                continue
            field = stat.rsplit(') ', 1)[1].split()
            found[pid] = (sum(map(int, field[11:15])) / TICK, int(field[21]) * os.sysconf('SC_PAGE_SIZE') / 1e6)
        except (OSError, ValueError):
            continue
    return found


def parent(pid):
    try:
        return re.search(r'^PPid:\s*(\d+)', open('/proc/%s/status' % pid).read(), re.M).group(1)
    except (OSError, AttributeError):
        return None


def agents_cpu():
    return sum(cpu for cpu, _rss in processes('volant-agent').values())


def table(title, head, rows):
    print('\n== ' + title)
    rows = [head] + [[('%.3g' % c if isinstance(c, float) else str(c)) for c in r] for r in rows]
    widths = [max(len(r[i]) for r in rows) for i in range(len(head))]
    for r in rows:
        print('  '.join(c.ljust(w) for c, w in zip(r, widths)).rstrip())
    sys.stdout.flush()


def within(what, value, budget, unit):
    """Compares with a budget of the design and says so in a table's cell."""
    if value <= budget:
        return 'within %g %s' % (budget, unit)
    OVER.append('%s: %.3g %s, budget %g %s' % (what, value, unit, budget, unit))
    return 'OVER %g %s' % (budget, unit)


def play(name, tasks, head=''):
    path = os.path.join(SCRATCH, name + '.yml')
    with open(path, 'w') as f:
        f.write('- hosts: all\n  gather_facts: false\n%s  tasks:\n' % head + ''.join('    - %s\n' % t for t in tasks) + ('    []\n' if not tasks else ''))
    return path


class Lab:
    def __init__(self, kind, hosts):
        self.dir = os.path.join(SCRATCH, '%s-%d-%d' % (kind, hosts, time.monotonic_ns()))
        run(['volant-lab', kind, 'up', '--hosts', str(hosts), '--dir', self.dir])
        self.inventory = self.dir + '/inventory.ini'

    def down(self):
        run(['volant-lab', 'down', '--dir', self.dir], check=False)


def volant(lab, playbook, *args, env=None):
    return run(['volant', 'playbook', '-i', lab.inventory, playbook] + list(args), env)


def profile(lab, playbook, *args, env=None):
    wall, cpu, done = volant(lab, playbook, '--profile=json', *args, env=env)
    return wall, cpu, profile_in(done.stderr)


def profile_in(stderr: str) -> dict:
    return json.loads(stderr[stderr.index('{"total"'):].splitlines()[0])


def compare(name, lab, playbook, *args):
    """volant bench: every contender on the same hosts, one after the other."""
    out = os.path.join(SCRATCH, name + '.json')
    argv = ['volant', 'bench', '-i', lab.inventory, '--ansible', REFERENCE, '--runs', str(RUNS), '--json', out] + list(args)
    if MITOGEN:
        argv += ['--mitogen', MITOGEN]
    _wall, _cpu, done = run(argv + [playbook], check=False)
    print('\n== %s: %s\n%s%s' % (name, os.path.basename(playbook), done.stdout, ''.join(
        line + '\n' for line in done.stderr.splitlines() if 'skipping' in line or 'differ' in line)))
    if not os.path.exists(out):
        sys.exit(done.stderr)
    RESULTS[name] = json.load(open(out))['results']
    return RESULTS[name]


def at_least(name: str, results: list[dict], wanted: dict[str, int]) -> None:
    """Notes each contender that Volant does not beat by the wanted factor."""
    for r in results:
        for contender, times in wanted.items():
            if contender in r['name'] and r['times_volant'] < times:
                OVER.append('%s: %.0f times %s, wanted %d' % (name, r['times_volant'], contender, times))


def roles():
    at_least('roles', compare('roles', LAB, PLAYBOOK), {'pipelining': 250, 'Mitogen': 160})


def ordinary() -> None:
    """The roles on one host where sudo wants a password, and where only SSH reaches the agent."""
    rows = []
    for name, inventory, env in (('UDP, no password', 'inventory.ini', {}), ('sudo wants a password', 'inventory-ops.ini', {}),
                                 ('the same with keep_become', 'inventory-ops.ini', {'VOLANT_KEEP_BECOME': '5m'}),
                                 ('only SSH', 'inventory.ini', {'VOLANT_AGENT_LISTEN': 'none'})):
        hosts = ['-i', os.path.join(LAB.dir, inventory)]
        times = []
        for _unused in range(3 + 3 * RUNS):
            times.append(run(['volant', 'playbook', '--limit', 'h1', PLAYBOOK] + hosts, env)[0])
            time.sleep(0.3)
        run(['volant', 'agent', 'uninstall', 'h1'] + hosts, check=inventory == 'inventory.ini')  # root's cache needs the password
        median = statistics.median(times[3:])
        rows.append([name, median, within(name, median, 0.2, 's')])
    for _unused in range(2):
        volant(LAB, PLAYBOOK)
    table('the play on one host', ['circumstances', 'median s', 'budget'], rows)
    RESULTS['ordinary'] = {name: median for name, median, _cell in rows}


def first():
    """The converging pass, on hosts made anew for each."""
    rows = []
    for name, argv, env in (('volant', ['volant', 'playbook', '--profile=json'], {}), ('ansible-core, pipelining', [REFERENCE], {'ANSIBLE_PIPELINING': 'True'})):
        lab = Lab('systemd', 2)
        try:
            wall, cpu, done = run(argv + ['-i', lab.inventory, PLAYBOOK], env)
            rows.append([name, wall, cpu, profile_in(done.stderr)['breakdown']['programs'] if name == 'volant' else None])
        finally:
            lab.down()
    table('first, converging pass on new hosts (mostly what the packages take)', ['contender', 'seconds', 'controller CPU s', 'host programs s'], rows)
    RESULTS['first'] = [dict(zip(('name', 'seconds', 'cpu_seconds', 'program_seconds'), r)) for r in rows]


def cold():
    """Converged hosts without an agent: SSH, installation, enrolment, then the play."""
    times = []
    for _unused in range(RUNS):
        run(['volant', 'agent', 'uninstall', '-i', LAB.inventory])
        times.append(volant(LAB, PLAYBOOK)[0])
    table('cold agents: SSH, installation and the play', ['median s', 'fastest s', 'slowest s'], [[statistics.median(times), min(times), max(times)]])
    RESULTS['cold'] = times


MODULES = {
    'ping': 'ping:', 'command': 'command: /bin/true', 'stat': 'stat: {path: /etc/passwd}',
    'copy': 'copy: {content: "x\\n", dest: /srv/bench-copy, mode: "0644"}',
    'template': 'template: {src: service.conf.j2, dest: /srv/bench-template, mode: "0644"}',
    'lineinfile': 'lineinfile: {path: /srv/bench-copy, line: x}', 'file': 'file: {path: /srv/bench-copy, mode: "0644"}',
    'apt': 'apt: {name: [sudo, ca-certificates], state: present}', 'systemd': 'systemd: {name: ssh, state: started, enabled: true}',
    'setup': 'setup:',
}


def modules():
    """100 tasks of each on one host: what the host works, and what the engine adds."""
    head, rows, out = '  become: true\n', [], {}
    with open(SCRATCH + '/service.conf.j2', 'w') as f:
        f.write('# of {{ inventory_hostname }}\n{% for n in range(20) %}\nkey{{ n }} = {{ "on" if n is even else "off" }}\n{% endfor %}\n')
    only = ENV.get('MODULES', ' '.join(MODULES)).split()
    for name, task in MODULES.items():
        if name not in only:
            continue
        r = out[name] = {}
        for path, env, count in (('native', {}, TASKS), ('python', {'VOLANT_NATIVE_MODULES': 'false', 'VOLANT_FACTS': 'python'}, TASKS if name != 'setup' else TASKS // 5)):
            pb = play('module-%s-%s' % (name, path), [task] * count, head)
            volant(LAB, pb, '--limit', 'h1', env=env)
            agent = agents_cpu()
            wall, cpu, doc = profile(LAB, pb, '--limit', 'h1', env=env)
            agent = (agents_cpu() - agent) * 1000 / count
            each = sorted(t['wall'] * 1000 for t in doc['tasks'])
            host = sorted(t['seconds']['host'] * 1000 for t in doc['tasks'])
            ways = {w for t in doc['tasks'] for w in t['ways']}
            r[path] = {'task_ms': statistics.median(each), 'host_ms': statistics.median(host), 'agent_cpu_ms': agent, 'controller_cpu_ms': cpu * 1000 / count,
                       'overhead_ms': statistics.median(a['wall'] * 1000 - a['seconds']['host'] * 1000 for a in doc['tasks']), 'ways': sorted(ways)}
        count = max(1, TASKS // 10)
        pb = play('module-%s-reference' % name, [task] * count, head)
        empty = play('module-empty', [], head)
        base = run([REFERENCE, '-i', LAB.inventory, '--limit', 'h1', empty], {'ANSIBLE_PIPELINING': 'True'})[0]
        r['pipelining_ms'] = (run([REFERENCE, '-i', LAB.inventory, '--limit', 'h1', pb], {'ANSIBLE_PIPELINING': 'True'})[0] - base) * 1000 / count
        n, p = r['native'], r['python']
        cell = within('overhead of native ' + name, n['overhead_ms'], 0.5, 'ms')
        if name == 'ping':
            cell += ', Python ' + within('warm Python over a module that does nothing', p['task_ms'], 5, 'ms')
        rows.append([name, n['task_ms'], n['host_ms'], n['overhead_ms'], p['task_ms'], p['host_ms'], r['pipelining_ms'], cell])
    table('one task, milliseconds (medians of 100 on one host; reference: of 10)',
          ['module', 'native', 'of it on the host', 'engine', 'warm Python', 'of it on the host', 'pipelining', 'budget'], rows)
    RESULTS['modules'] = out


def community():
    if not ENV.get('ANSIBLE_COLLECTIONS_PATH'):
        print('\n== community: skipped, there are no collections')
        return
    # python_requirements_info imports it.
    volant(LAB, play('pkg-resources', ['apt: {name: python3-pkg-resources, update_cache: true}'], '  become: true\n'))
    volant(LAB, 'bench/community.yml')
    results = compare('community', LAB, 'bench/community.yml', '--only', 'volant,pipelining,mitogen')
    at_least('community', results, {'pipelining': 45, 'Mitogen': 30})
    pings = play('python-pings', ['ping:'] * 50, '  become: true\n')
    floor = statistics.median([volant(LAB, pings, env={'VOLANT_NATIVE_MODULES': 'false'})[0] for _unused in range(3 + RUNS)][3:])
    table('as many tasks of a Python module that does nothing', ['median s'], [[floor]])
    RESULTS['python_pings'] = floor


def before() -> None:
    """The roles and the modules in Python beside an earlier build, each with its own agents, in turns."""
    if not ENV.get('BEFORE'):
        return
    plays = [PLAYBOOK] + (['bench/community.yml'] if ENV.get('ANSIBLE_COLLECTIONS_PATH') else [])
    programs = [ENV['BEFORE'], 'volant']
    times: dict[tuple[str, str], list[float]] = {}
    for program in programs * 2:
        run(['volant', 'agent', 'uninstall', '-i', LAB.inventory])
        for playbook in plays:
            took = [run([program, 'playbook', '-i', LAB.inventory, playbook])[0] for _unused in range(3 + 2 * RUNS)]
            times.setdefault((program, playbook), []).extend(took[3:])
    rows = [[os.path.basename(p)] + [statistics.median(times[program, p]) for program in programs] for p in plays]
    table('beside an earlier build, median seconds', ['play', 'before', 'now'], rows)
    RESULTS['before'] = [dict(zip(('play', 'before', 'now'), r)) for r in rows]


def many():
    lab = Lab('process', 10)
    try:
        tasks = ['ping:', 'command: /bin/true', 'stat: {path: /etc/passwd}', 'file: {path: /tmp, state: directory}']
        compare('many', lab, play('many', tasks * 5), '--only', 'volant,pipelining,mitogen')
    finally:
        lab.down()


def workload() -> None:
    """The playbook of bench/fleet.sh on process hosts, where ansible-core can run it too."""
    lab = Lab('process', int(ENV.get('HOSTS', '20')))
    try:
        with tempfile.TemporaryDirectory() as files:
            os.chmod(files, 0o777)
            variables = os.path.join(SCRATCH, 'workload.ini')
            with open(variables, 'w') as f:
                f.write(f'[all:vars]\nfleet_dir={files}\n')
            volant(lab, 'bench/fleet/same.yml', '-i', variables, '--limit', 'all[0]')  # the hosts share their files
            compare('workload', lab, 'bench/fleet/same.yml', '--only', 'volant,pipelining,mitogen', '--arg=--check', '--arg=--inventory=' + variables)
    finally:
        lab.down()


def fleet():
    """Simulated agents: what a task costs the controller, per host."""
    rows, out = [], {}
    for n in map(int, ENV.get('FLEET', '10,100,1000').split(',')):
        d = os.path.join(SCRATCH, 'fleet-%d' % n)
        sim = subprocess.Popen(['volant-lab', 'simulate', '--agents', str(n), '--dir', d, '--memory'], env=ENV, stdout=subprocess.PIPE, text=True)
        try:
            sim.stdout.readline()
            env = {'VOLANT_STATE_DIR': d + '/state'}
            best = {}
            repeat = max(1, 200 // n)
            for _round in range(3):
                for count in (1, 21):
                    pb = play('fleet-%d' % count, ['ping:'] * count)
                    was, walls, cpus = processes('volant-lab').get(str(sim.pid), (0, 0))[0], [], []
                    for _unused in range(repeat):
                        wall, cpu, _done = run(['volant', 'playbook', '-i', d + '/inventory.ini', pb], env)
                        walls.append(wall)
                        cpus.append(cpu)
                    agents = (processes('volant-lab')[str(sim.pid)][0] - was) / repeat
                    now = (min(walls), statistics.mean(cpus), agents)
                    best[count] = tuple(map(min, now, best.get(count, now)))
            wall, cpu, agents = ((best[21][i] - best[1][i]) for i in range(3))
            out[n] = {'wall_20': wall, 'run': best[21][0], 'connect_run': best[1][0], 'controller_us': cpu * 1e6 / n / 20, 'agent_us': agents * 1e6 / n / 20,
                      'connect_controller_us': best[1][1] * 1e6 / n, 'connect_agent_us': best[1][2] * 1e6 / n}
            cell = within('20 pings on 1,000 hosts, links up', wall, 1, 's') if n == 1000 else ''
            rows.append([n, best[21][0], wall, out[n]['controller_us'], out[n]['agent_us'], out[n]['connect_controller_us'], cell])
        finally:
            sim.send_signal(signal.SIGINT)
            sim.wait()
    table('20 pings on simulated hosts, linear, real UDP, both ends on this machine',
          ['hosts', 'whole run s', 'links up s', 'controller CPU us a task and host', "agents' CPU us", 'controller CPU us a host to connect and ping once', 'budget'], rows)
    RESULTS['fleet'] = out


def memory():
    """Resident memory of the agents: idle, after a run, with one and three Python servers."""
    def rss(pattern):
        got = [r for _cpu, r in processes(pattern).values()]
        return max(got) if got else 0.0
    servers = ['ping:', 'ping:\n      become: true', 'ping:\n      become: true\n      become_user: nobody']
    rows = []
    for label, tasks in (('nothing but the agent', []), ('one Python server', servers[:1]), ('three Python servers, two workers', servers)):
        run(['volant', 'agent', 'uninstall', '-i', LAB.inventory])
        run(['volant', 'agent', 'upgrade', '-i', LAB.inventory])
        if tasks:
            volant(LAB, play('memory', tasks), env={'VOLANT_NATIVE_MODULES': 'false', 'VOLANT_FACTS': 'python'})
        after = rss('volant-agent')
        time.sleep(int(ENV.get('SETTLE', '70')))
        pss = {}
        for pid in filter(str.isdigit, os.listdir('/proc')):
            try:
                args = open('/proc/%s/cmdline' % pid).read()
                if re.search(r'volant[^\0]*python/server\.py', args):
                    pss[pid] = int(re.search(r'Pss: *(\d+)', open('/proc/%s/smaps_rollup' % pid).read()).group(1)) / 1e3
            except (OSError, AttributeError):
                continue
        ahead = [p for p in pss if parent(p) in pss]  # children that wait for their module
        rows.append([label, after, rss('volant-agent'), (len(pss) - len(ahead)) // 2, sum(pss.values()) / 2])
    note = within('idle agent', rows[0][2], 20, 'MB')
    table('memory of one host, MB (idle agent: %s)' % note, ['what', 'agent after the run', 'agent idle', 'Python servers', 'their memory (PSS)'], rows)
    RESULTS['memory'] = [dict(zip(('what', 'after_mb', 'idle_mb', 'servers', 'servers_mb'), r)) for r in rows]
    RESULTS['sizes'] = {f: os.path.getsize('bin/' + f) for f in ('volant', 'volant-agent')}
    table('sizes', ['binary', 'MB'], [[k, v / 1e6] for k, v in RESULTS['sizes'].items()])


def round_trip() -> float:
    """Mean milliseconds of a round trip of the play on one host, without the host's work. Nothing is read ahead."""
    doc = profile(LAB, PLAYBOOK, '--limit', 'h1', env={'VOLANT_READ_AHEAD': 'no'})[2]
    return doc['hosts']['h1']['wire'] * 1000 / sum(t['round_trips'] for t in doc['tasks'])


def facts_time(doc: dict) -> float:
    """Mean milliseconds that a host of a profiled run took for its facts."""
    return sum(t['seconds']['host'] for t in doc['tasks'] if t['name'] == 'Gathering Facts') * 1000 / len(doc['hosts'])


def budget():
    """DESIGN's budget, step by step: the converged play, the fastest of ten runs of each step."""
    runs = [profile(LAB, PLAYBOOK) for _unused in range(10)]
    syntax = min(volant(LAB, 'bench/modules.yml', '--syntax-check')[0] for _unused in range(5)) * 1000
    steps = {}

    def least(name, f):
        steps[name] = min(f(wall, cpu, doc) for wall, cpu, doc in runs)
    hosts = len(runs[0][2]['hosts'])
    count = sum(h['tasks'] for h in runs[0][2]['hosts'].values())
    ran = sum(t['hosts'] for t in runs[0][2]['tasks'] if any(w not in ('controller', 'skipped') for w in t['ways']))
    least('load', lambda w, c, d: d['load'] * 1000)
    least('compile', lambda w, c, d: d['compile'] * 1000)
    for phase in ('union', 'connect'):
        least(phase, lambda w, c, d, p=phase: sum(h[p] for h in d['hosts'].values()) * 1000 / hosts)
    least('facts', lambda w, c, d: facts_time(d))
    steps['facts, one host alone'] = min(facts_time(profile(LAB, PLAYBOOK, '--limit', 'h1')[2]) for _unused in range(10))
    least('prepare and render', lambda w, c, d: sum(h['render'] + h['queue'] for h in d['hosts'].values()) * 1000 / count)
    steps['wire'] = min(round_trip() for _unused in range(10))
    least('host', lambda w, c, d: sum(h['host'] for h in d['hosts'].values()) * 1000 / hosts)
    least('barrier', lambda w, c, d: sum(h['barrier'] for h in d['hosts'].values()) * 1000 / count)
    least('exit', lambda w, c, d: (w - d['total']) * 1000)
    least('whole run', lambda w, c, d: w * 1000)
    least('controller CPU', lambda w, c, d: c * 1000)
    steps['syntax check'] = syntax
    rows = []
    for name, unit, allowed, floor in (
            ('load', 'ms a run', 30, 'process start 3'), ('compile', 'ms a run', 5, ''), ('union', 'ms a host', 5, 'cached 0'),
            ('connect', 'ms a host', 10, 'handshake 1.5'), ('facts', 'ms a host', 5, ''), ('facts, one host alone', 'ms', 5, ''),
            ('prepare and render', 'ms a task and host', 0.15, 'expression 0.00025'),
            ('wire', 'ms a round trip', 0.5, 'exchange 0.085'), ('host', 'ms a host', 20, ''), ('barrier', 'ms a task and host', 1, ''),
            ('exit', 'ms a run', 10, ''), ('whole run', 'ms', 150, ''), ('controller CPU', 'ms a run', 100, ''), ('syntax check', 'ms', 30, '')):
        rows.append([name, steps[name], unit, within('budget, ' + name, steps[name], allowed, 'ms'), floor])
    table('budget of a converged run: %s, %d hosts, %d tasks, %d of them on hosts' % (os.path.basename(PLAYBOOK), hosts, count, ran),
          ['step', 'ms', 'per', 'budget', 'floor'], rows)
    RESULTS['budget'] = steps


SECTIONS = (roles, ordinary, cold, modules, community, budget, before, memory, many, workload, fleet, first)


def main():
    global SCRATCH, LAB, PLAYBOOK
    wanted = sys.argv[1:] or [f.__name__ for f in SECTIONS]
    PLAYBOOK = ENV.get('PLAYBOOK', 'bench/modules.yml')
    with tempfile.TemporaryDirectory(prefix='volant-bench.') as SCRATCH:
        ENV['VOLANT_STATE_DIR'], ENV['XDG_CACHE_HOME'] = SCRATCH + '/state', SCRATCH + '/cache'
        print('load average at the start: ' + ' '.join('%.1f' % x for x in os.getloadavg()))
        on_lab = set(wanted) & {'roles', 'ordinary', 'cold', 'modules', 'community', 'budget', 'before', 'memory'}
        if on_lab:
            LAB = Lab('systemd', 2)
        try:
            if on_lab:
                for _unused in range(2):
                    volant(LAB, PLAYBOOK)
                time.sleep(20)  # what packages start after they are installed takes processor time from all
            for f in SECTIONS:
                if f.__name__ in wanted:
                    f()
        finally:
            if on_lab:
                LAB.down()
        RESULTS['over_budget'] = OVER
        RESULTS['when'] = time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())
        RESULTS['load_average'] = os.getloadavg()
        os.makedirs('dist', exist_ok=True)
        with open('dist/bench.json', 'w') as f:
            json.dump(RESULTS, f, indent=2)
            f.write('\n')
    print('\nload average at the end: %.1f %.1f %.1f' % os.getloadavg())
    print('over budget:\n  ' + '\n  '.join(OVER) if OVER else 'everything is within its budget')


main()
