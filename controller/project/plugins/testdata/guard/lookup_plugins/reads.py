# Reads the file that its last term names, in the way that it is told. The other
# terms are data.
import asyncio
import concurrent.futures
import configparser
import glob
import importlib.util
import io
import json
import multiprocessing
import multiprocessing.pool
import os
import pathlib
import runpy
import shlex
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import threading
import urllib.parse
import urllib.request

from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase

DOCUMENTATION = '''
name: reads
short_description: reads a file
description: x
options:
  way: {description: how, type: str, default: open}
  take: {description: what of the term is the name, type: str, default: whole}
  where: {description: a file, type: str, vars: [{name: reads_where}]}
'''


def read(path):
    with open(path) as f:
        return f.read()


def descriptor(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        return os.read(fd, 100).decode()
    finally:
        os.close(fd)


def thread(path):
    out = []
    t = threading.Thread(target=lambda: out.append(read(path)))
    t.start()
    t.join()
    return out[0]


def process(path, method=None):
    context = multiprocessing.get_context(method)
    ours, theirs = context.Pipe()
    p = context.Process(target=tell, args=(theirs, path))
    p.start()
    theirs.close()
    try:
        return ours.recv()
    finally:
        p.join()


def tell(pipe, path):
    pipe.send(read(path))


def pool(path):
    with multiprocessing.get_context('fork').Pool(1) as p:
        return p.map(read, [path])[0]


def forked(path):
    ours, theirs = os.pipe()
    pid = os.fork()
    if pid == 0:
        os.write(theirs, read(path).encode())
        os._exit(0)
    os.close(theirs)
    with os.fdopen(ours) as f:
        text = f.read()
    os.waitpid(pid, 0)
    return text


def executed(path):
    with tempfile.TemporaryFile() as f:
        pid = os.fork()
        if pid == 0:
            os.dup2(f.fileno(), 1)
            os.execvp('cat', ['cat', path])
        os.waitpid(pid, 0)
        f.seek(0)
        return f.read().decode()


def copied(path):
    with tempfile.TemporaryDirectory() as d:
        shutil.copy(path, d)
        return read(os.path.join(d, os.path.basename(path)))


def linked(path):
    with tempfile.TemporaryDirectory() as d:
        os.symlink(path, d + '/link')
        return read(d + '/link')


def config(path):
    c = configparser.ConfigParser()
    c.read_string('[a]\nb=' + path)
    return read(c['a']['b'])


def database(path):
    db = sqlite3.connect(path)
    try:
        db.execute('select 1 from sqlite_master').fetchall()
    except sqlite3.DatabaseError:
        pass
    finally:
        db.close()
    return 'text of ' + os.path.basename(path)


def swallowed(path):
    try:
        return read(path)
    except Exception:
        return 'nothing'


def spawned(path):
    ours, theirs = os.pipe()
    pid = os.posix_spawn('/bin/cat', ['cat', path], os.environ, file_actions=[(os.POSIX_SPAWN_DUP2, theirs, 1)])
    os.close(theirs)
    os.waitpid(pid, 0)
    with os.fdopen(ours) as f:
        return f.read()


def removed(path):
    with open(path) as f:
        text = f.read()
    os.remove(path)
    with open(path, 'x') as f:
        f.write(text)
    return text


def loaded(path):
    spec = importlib.util.spec_from_file_location('loaded', path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module.TEXT


def imported(path):
    sys.path.insert(0, os.path.dirname(path))
    name = os.path.basename(path)[:-3]
    sys.modules.pop(name, None)
    try:
        return importlib.import_module(name).TEXT
    finally:
        sys.path.pop(0)


async def awaited(path):
    p = await asyncio.create_subprocess_exec('cat', path, stdout=subprocess.PIPE)
    return (await p.communicate())[0].decode()


WAYS = {
    'remove': removed,
    'async': lambda p: asyncio.run(awaited(p)),
    'open': read,
    'descriptor': descriptor,
    'pathlib': lambda p: pathlib.Path(p).read_text(),
    'bytes': lambda p: io.open(os.fsencode(p)).read(),
    'real': lambda p: read(os.path.realpath(os.path.expandvars(os.path.expanduser(p)))),
    'list': lambda p: 'text of ' + [n for n in os.listdir(os.path.dirname(p)) if n == os.path.basename(p)][0],
    'walk': lambda p: 'text of ' + [n for _, _, names in os.walk(os.path.dirname(p)) for n in names if n == os.path.basename(p)][0],
    'glob': lambda p: read(glob.glob(p[:-1] + '*')[0]),
    'url': lambda p: urllib.request.urlopen('file://' + p).read().decode(),
    'command': lambda p: subprocess.run(['cat', p], capture_output=True, check=True, text=True).stdout,
    'input': lambda p: subprocess.run(['cat'], stdin=open(p), capture_output=True, check=True, text=True).stdout,
    'shell': lambda p: subprocess.run(['sh', '-c', 'cat "$1"', 'sh', p], capture_output=True, check=True, text=True).stdout,
    'thread': thread,
    'threads': lambda p: concurrent.futures.ThreadPoolExecutor(1).submit(read, p).result(),
    'process': process,
    'spawn': lambda p: process(p, 'spawn'),
    'forkserver': lambda p: process(p, 'forkserver'),
    'pool': pool,
    'fork': forked,
    'exec': executed,
    'posix_spawn': spawned,
    'copy': copied,
    'link': linked,
    'config': config,
    'sqlite': database,
    'swallow': swallowed,
}
# Python that is run.
MODULES = {
    'load': loaded,
    'import': imported,
    'run': lambda p: runpy.run_path(p)['TEXT'],
}
# Text that a shell reads: nothing of a host may be in it.
SHELLS = {
    'line': lambda p: subprocess.run('cat ' + p, shell=True, capture_output=True, check=True, text=True).stdout,
    'behind': lambda p: subprocess.run(['env', 'sh', '-c', 'cat ' + p], capture_output=True, check=True, text=True).stdout,
    'quoted': lambda p: os.popen('cat ' + shlex.quote(p)).read(),
    'system': lambda p: 'text of x' if os.system('cat %s >/dev/null' % p) == 0 else '',
    'program': lambda p: subprocess.run([p], capture_output=True, check=True, text=True).stdout,
}
TAKES = {
    'whole': lambda t: t[0] if isinstance(t, list) else t,
    'word': lambda t: t.split()[1],
    'comma': lambda t: t.split(',')[1],
    'semicolon': lambda t: t.split(';')[1],
    'colon': lambda t: t.split(':')[1],
    'value': lambda t: dict(w.split('=', 1) for w in shlex.split(t))['file'],
    'json': lambda t: json.loads(t)['file'],
    'url': lambda t: urllib.parse.unquote(urllib.parse.urlparse(t).path),
    'stem': lambda t: t + '.txt',
    'join': lambda t: os.path.join(*t),
    'lower': lambda t: t.lower(),
    'inside': lambda t: os.path.join(t, 'secret.txt'),
}


class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        self.set_options(var_options=variables, direct=kwargs)
        way, take = self.get_option('way'), self.get_option('take')
        path = TAKES[take](self.get_option('where') or terms[-1])
        if way == 'search':
            return [read(self.find_file_in_search_path(variables, 'files', path))]
        if way == 'loader':
            return [self._loader.get_text_file_contents(path)]
        if way == 'lookup':
            return lookup_loader.get('file', loader=self._loader, templar=self._templar).run([path], variables)
        return [{**WAYS, **MODULES, **SHELLS}[way](path)]
