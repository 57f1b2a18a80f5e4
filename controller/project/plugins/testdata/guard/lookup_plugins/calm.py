# Reads nothing that its terms name, but its own configuration and what its code needs.
import importlib
import os
import subprocess
import sys
import tempfile

from ansible.plugins.lookup import LookupBase

DOCUMENTATION = '''
name: calm
short_description: flattens
description: x
'''


def flat(v):
    return [e for i in v for e in flat(i)] if isinstance(v, (list, tuple)) else [v]


class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        self.set_options(var_options=variables, direct=kwargs)
        sys.modules.pop('colorsys', None)
        importlib.import_module('colorsys')
        with open(os.path.join(os.path.dirname(__file__), 'calm.txt')) as f:
            assert f.read() == 'its own\n'
        with tempfile.NamedTemporaryFile('w') as f:
            f.write('x')
            f.flush()
            assert subprocess.run(['wc', '-c', f.name], capture_output=True, check=True, text=True).stdout.split()[0] == '1'
        assert subprocess.run('echo a | cat', shell=True, capture_output=True, text=True).stdout == 'a\n'
        if kwargs.get('word'):
            return [subprocess.run(['echo', kwargs['word']], capture_output=True, check=True, text=True).stdout]
        return flat(terms)
