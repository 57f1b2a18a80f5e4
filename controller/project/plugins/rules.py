

# The rules of the guard (guard.py): which files a plugin may open and which
# commands it may run while a host's text is among what it was given.

DEVICES = frozenset(('/dev/null', '/dev/zero', '/dev/random', '/dev/urandom', '/dev/tty'))
IMPORTERS = frozenset(('importlib._bootstrap_external', '_frozen_importlib_external', 'ansible.utils.collection_loader._collection_finder'))
# A word that a host may have a say in as an argument of a command.
PLAIN = re.compile(r'(?!.*\.\.)[^\W_][\w.@%+:,=-]*')
# Characters that a shell does something with.
ACTIVE = frozenset('*?$`&|;<>(){}[]!~\\\n')
# What stands for a file on another machine, as in rsync and scp.
REMOTE = re.compile(r'(?!file:)[^/\s]+:(?!//)')
SHELLS = frozenset(('sh', 'bash', 'dash', 'ash', 'zsh', 'ksh', 'mksh', 'fish', 'csh', 'tcsh'))
# Programs that run the command in their arguments.
WRAPPERS = frozenset('busybox chroot doas env nice nohup runuser setsid ssh stdbuf su sudo timeout xargs'.split())


def caller():
    """The frame of the code that does what is being watched."""
    f = sys._getframe()
    while f.f_back is not None and f.f_globals.get('__name__') == '__main__':
        f = f.f_back
    return f


class FileRules:
    """Files: a host may have a say in names below the directories that are searched, and in no others."""

    def opened(self, path, mode=None, flags=0):
        fresh = flags & os.O_CREAT and flags & os.O_EXCL
        self.path(path, fresh=fresh)

    def paths(self, *args):
        for path in args:
            if isinstance(path, (str, bytes, os.PathLike)):
                self.path(path)

    def made_dir(self, path, *args):
        self.path(path, fresh=True)

    def listing(self, path, *args):
        if isinstance(path, int):
            return
        name = normal(os.path.abspath(os.fsdecode(path or '.')))
        if not self._found(name) and all(name not in (p, os.path.dirname(p)) for p in self.mine.paths):
            self.path(name)
        if self._found(name) or self.mine.begin(name, names=True):
            self.listed |= {name, os.path.realpath(name)}

    def globbed(self, pattern, *args):
        pattern = os.fsdecode(pattern)
        if not pattern.startswith('/'):
            return  # what is listed for it is seen
        pattern = normal(pattern)
        top = os.path.dirname(re.split(r'[*?[]', pattern)[0])
        if pattern in self.mine.paths or self._found(pattern):
            self.listed |= {top, os.path.realpath(top)}
        self.listing(top)

    def path(self, path, fresh=False):
        """Refuses a path that a host chose."""
        if isinstance(path, int):
            return
        name = os.fsdecode(path)
        full = os.path.abspath(name)
        if full in DEVICES or '\0' in name:
            return
        for p in {normal(full), os.path.realpath(full)}:
            if self.chosen(p, fresh and not os.path.lexists(full)):
                self.refuse('file', name)
        if fresh and not os.path.lexists(full):
            self.made |= {normal(full), os.path.realpath(full)}

    def chosen(self, path, fresh=False):
        if path in self.mine.paths or self._found(path):
            return False
        if self.host.spell(path) or self.facts.full or path in self.facts.paths or self._above(path):
            return path not in self.literals()
        begins = self.host.begin(path)
        if not begins or fresh or any(p in self.made for p in leading(path)):
            return False
        return self.mine.begin(path, names=True) < begins and not self._library(path) and path not in self.literals()

    def _found(self, path):
        """Whether the operator named the path relative to a directory that is searched, or the directory it was found in."""
        above = os.path.dirname(path)
        if above in self.listed:
            return True
        if not any(p in self.dirs for p in leading(above)):
            return False
        return any(path[len(p) + 1:] in self.mine.words for p in leading(above))

    def _above(self, path):
        """Whether a host's .. led out of the directories that are searched."""
        if not self.host.above or any(p in self.dirs or p in self.mine.paths for p in leading(path)):
            return False
        tops = {normal(os.path.join(d, up)) for d in self.dirs | self.mine.paths for up in self.host.above}
        return any(p in tops for p in leading(path)) or path in tops

    def _library(self, path):
        return '/ansible_collections/' in path or any(p in self.roots for p in leading(path)) or re.search(r'/\w+_plugins/[^/]+\.\w+$', path)

    def _imports(self, path):
        """Whether Python loads the file as a part of a library."""
        return caller().f_globals.get('__name__') in IMPORTERS and self._library(path)


class CommandRules:
    """Commands: a host may have a say in arguments that are plain words."""

    def popen(self, program, argv, cwd, env):
        by_shell = bool(caller().f_locals.get('shell')) and program in ('/bin/sh', '/system/bin/sh')
        self.command(program, argv, env, by_shell)
        if cwd is not None:
            self.path(cwd)

    def executed(self, program, argv, env=None):
        if caller().f_globals.get('__name__') != 'subprocess':  # which popen has seen
            self.command(program, argv, env)

    def command(self, program, argv, env=None, by_shell=False):
        argv = [os.fsdecode(a) for a in ([argv] if isinstance(argv, (str, bytes)) else argv)]
        program = os.fsdecode(program if program is not None else argv[0])
        if not by_shell and program != sys.executable:
            where, name = os.path.split(program)
            searched = where in os.environ.get('PATH', '').split(':')
            if self._says(program) or self._says(name) or where and not searched and self.chosen(normal(os.path.abspath(program))):
                self.refuse('command', program)
        rest = argv[1:]
        among = [program] + rest if os.path.basename(program) in WRAPPERS else [program]
        shell = next((i for i, a in enumerate(among) if os.path.basename(a) in SHELLS), None)
        if shell is not None:  # also behind one of WRAPPERS
            for a in rest[:shell]:
                self.argument(a, ' '.join(argv))
            rest = rest[shell:]
            options = [i for i, a in enumerate(rest) if re.match(r'-\w*c', a)]
            if options and options[0] + 1 < len(rest):
                self.script(rest.pop(options[0] + 1))
            elif all(a.startswith('-') for a in rest):
                self.refuse('command', program + ' (which reads what to do)')
        for a in rest:
            self.argument(a, ' '.join(argv))
        for k, v in (env or {}).items():
            k, v = os.fsdecode(k), os.fsdecode(v)
            if os.environ.get(k) != v:
                self.argument(v, k + '=' + v)

    def _says(self, word):
        """Whether a word is a host's, and nobody else's."""
        return word in self.host.words and word not in self.mine.words and word not in self.literals()

    def script(self, text):
        """Refuses a command line for a shell that has text of a host in it."""
        text = os.fsdecode(text)
        if text in self.mine.whole or text in self.remote or text in self.literals():
            return
        parts = {*SPLIT.split(text), *re.findall(r'\w+', text)}
        for word in (self.host.words | self.host.whole) - self.mine.words - {''}:
            if word in parts or (len(word) > 3 or ACTIVE & set(word)) and word in text:
                self.refuse('command', text)

    def argument(self, text, line):
        """Refuses an argument that is a path, an option or more than a word where a host chose it."""
        if text in self.mine.words or text in self.mine.whole or text in self.remote or PLAIN.fullmatch(text) or text in self.literals():
            return
        if re.search(r'\s', text):  # a program may hand it to a shell, as su and ssh do
            self.script(text)
        for part in re.split(r'[=,:@\s]+', text):
            if part.startswith(('/', '~')) and self.chosen(normal(os.path.expanduser(part))):
                self.refuse('command', line)
        if len(text) > 1 and self.host.hold(text):
            self.refuse('command', line)
        for word in (self.host.words | self.host.whole) - self.mine.words:
            if len(word) > 1 and word[0] not in '/~' and not PLAIN.fullmatch(word) and re.search(r'\w', word):
                if text.startswith(word) if word.startswith('-') else word in text:
                    self.refuse('command', line)

    def module(self, name, args):
        """Refuses arguments of a module that runs on the controller."""
        if not self.armed:
            return
        with self.trusting():
            self._take()
            short = name.rpartition('.')[2]
            for text in strings(list(args.values())):
                if short in ('command', 'shell', 'raw', 'script', 'expect'):
                    self.script(text)
                elif text.startswith('-'):
                    self.argument(text, text)
                elif not REMOTE.match(text) and (text.startswith(('/', '~', 'file:')) or '..' in text):
                    self.path(os.path.expanduser(text.removeprefix('file:')))

    def sent(self, path, base=None):
        """Refuses a file that an action sends, or writes, by the controller's hands."""
        if self.armed:
            with self.trusting():
                self._take()
                path = os.path.expanduser(os.fsdecode(path))
                self.path(os.path.join(base, path) if base else path)


def first(rule):
    """The rule for the first argument of an event alone."""
    return lambda guard, path, *args: rule(guard, path)


# The rule for each event of sys.audit that matters, with its arguments.
EVENTS = {
    'open': FileRules.opened,
    'os.listdir': FileRules.listing,
    'os.scandir': FileRules.listing,
    'os.mkdir': FileRules.made_dir,
    'glob.glob': FileRules.globbed,
    'sqlite3.connect': first(FileRules.paths),
    'os.chdir': first(FileRules.paths),
    'os.chmod': first(FileRules.paths),
    'os.chown': first(FileRules.paths),
    'os.remove': first(FileRules.paths),
    'os.rmdir': first(FileRules.paths),
    'os.truncate': first(FileRules.paths),
    'os.link': FileRules.paths,
    'os.rename': FileRules.paths,
    'os.symlink': FileRules.paths,
    'socket.connect': FileRules.paths,
    'subprocess.Popen': CommandRules.popen,
    'os.exec': CommandRules.executed,
    'os.posix_spawn': CommandRules.executed,
    'os.system': CommandRules.script,
    'pty.spawn': lambda guard, argv: guard.command(None, argv),
}
