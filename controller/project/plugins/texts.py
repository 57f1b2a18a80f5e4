

# What texts name: the guard (guard.py) compares the files that a plugin opens and
# the commands that it runs with the texts that it was given.
import re
import stat
import urllib.parse

# Where plugins take texts apart.
SPLIT = re.compile(r'''[\0\s,;:='"()\[\]{}<>|&`]+''')
ESCAPE = re.compile(r'\\(?:u([0-9a-fA-F]{4})|x([0-9a-fA-F]{2}))')
# More paths than this are not resolved; none may be read then.
MAX_PATHS = 200000


def normal(path):
    return '/' + os.path.normpath(path).lstrip('/')


def forms(text):
    """A text, and what it reads like without quotes, escapes and variables."""
    out = {text}
    if '%' in text:
        out.add(urllib.parse.unquote(text))
    if '\\' in text:
        out.add(ESCAPE.sub(lambda m: chr(int(m[1] or m[2], 16)), text))
    if '\\' in text or '"' in text or "'" in text:
        out |= {re.sub(r'''[\\'"]''', '', t) for t in out}
    if '$' in text:
        out |= {os.path.expandvars(t) for t in out}
    return out | {t.lower() for t in out}


def leading(path):
    """The directories above a path, longest first, the path itself before them."""
    while len(path) > 1:
        yield path
        path = path[:path.rindex('/')]


class Texts:
    """Texts of one side, the operator's or a host's, and the paths in them."""

    def __init__(self):
        self.whole = set()
        self.words = set()
        self.paths = set()  # absolute ones
        self.tails = set()  # what follows the last .. of a relative one
        self.above = set()  # relative ones that only go up
        self.full = False
        self._joined = []  # all texts, with a zero byte between them
        self._real = {}  # directories without links, None for those that do not exist

    def add(self, texts):
        for form in forms('\0'.join(texts)):  # at once, since there may be many
            self._joined.append(form)
            whole = form.split('\0')
            self.whole.update(whole)
            for word in {*SPLIT.split(form), *map(str.strip, whole)} - self.words - {''}:
                self.words.add(word)
                if '/' in word or word.startswith(('~', '..')):
                    self._path(word)

    def _resolve(self, path):
        """The path without links; None for one that does not exist."""
        if len(path) > 4096:
            return None
        real = at = ''
        for name in path.split('/')[1:]:
            at += '/' + name
            if at not in self._real:
                real += '/' + name
                try:
                    if stat.S_ISLNK(os.lstat(real).st_mode):
                        real = os.path.realpath(real).rstrip('/')
                except OSError:
                    real = None
                self._real[at] = real
            real = self._real[at]
            if real is None:
                return None
        return real

    def _path(self, word):
        if word.rstrip('/') == '~':  # as / is: what a host adds to it is what counts
            self.words.add(os.path.expanduser('~'))
            return
        word = os.path.expanduser(word)
        if word.startswith('/'):
            if len(self.paths) < MAX_PATHS:
                path = normal(word)
                self.paths.add(path)
                self.paths.add(os.path.realpath(word) if '..' in word else self._resolve(path) or path)
                self.paths.discard('/')
            else:
                self.full = True
        elif '..' in word.split('/'):
            parts = os.path.normpath(word).split('/')
            tail = '/'.join(p for p in parts if p != '..')
            if tail not in ('', '.'):
                self.tails.add('/' + tail)
            else:
                self.above.add(word)

    def hold(self, text):
        """Whether the text is part of one of these."""
        return any(text in t for t in self._joined)

    def spell(self, path):
        """Whether these texts spell the whole path."""
        return (self.full or path in self.paths or path in self.words or self._join(path[1:])
                or len(path) > 1 and self.hold(path) or any(t in path for t in self.tails))

    def _join(self, path):
        """Whether a relative path is made of these words and slashes."""
        starts = [0]
        for end in [i for i, c in enumerate(path) if c == '/'] + [len(path)]:
            if any(path[start:end] in self.words for start in starts):
                starts.append(end + 1)
        return starts[-1] == len(path) + 1

    def begin(self, path, names=False):
        """How much of a path these texts spell from its start on; whole names only if names is set."""
        for end in range(len(path), 1, -1):
            if path[:end] in self.paths and (path[end:end + 1] in ('', '/') or not names and path.count('/', 0, end) > 1):
                return end
        return 0


def strings(v):
    """The texts in a value as it travels."""
    todo = [v]
    while todo:
        v = todo.pop()
        if isinstance(v, str):
            yield v
        elif isinstance(v, list):
            todo += v
        elif isinstance(v, dict):
            if v.get('~') == 'bytes':
                yield base64.b64decode(v['v']).decode('utf-8', 'surrogateescape')
            elif v.get('~') == 'kept':
                todo.append(kept[v['v']].parsed()['value'])
            elif '~' in v:
                todo.append(v.get('v'))
            else:
                todo += v.keys()
                todo += v.values()


def values(v):
    """The values of keyword arguments, whose names the operator wrote, or of a list."""
    if isinstance(v, dict):
        return [v] if '~' in v else list(v.values())
    return v or []
