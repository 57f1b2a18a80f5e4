DOCUMENTATION = '''
name: mine
short_description: a shell behind a connection that no agent has
description: Its host is this machine.
options:
  remote_addr:
    description: The address.
    default: inventory_hostname
    vars: [{name: ansible_host}]
  greeting:
    description: What is said first.
    vars: [{name: mine_greeting}]
extends_documentation_fragment: [connection_pipelining]
'''
import shutil
import subprocess

from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.connection import ConnectionBase


class Connection(ConnectionBase):
    transport = 'mine'
    has_pipelining = True

    def _connect(self):
        self._connected = True
        return self

    def exec_command(self, cmd, in_data=None, sudoable=True):
        super().exec_command(cmd, in_data=in_data, sudoable=sudoable)
        if self.get_option('remote_addr') == 'away':
            raise AnsibleConnectionFailure('nobody answers')
        p = subprocess.run(['/bin/sh', '-c', 'greeting="%s"; export greeting; %s' % (self.get_option('greeting'), cmd)], input=in_data, capture_output=True)
        return p.returncode, p.stdout, p.stderr

    def put_file(self, in_path, out_path):
        super().put_file(in_path, out_path)
        shutil.copy(in_path, out_path)

    def fetch_file(self, in_path, out_path):
        super().fetch_file(in_path, out_path)
        shutil.copy(in_path, out_path)

    def close(self):
        self._connected = False
