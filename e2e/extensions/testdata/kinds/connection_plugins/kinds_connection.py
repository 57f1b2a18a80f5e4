import shutil
import subprocess

from ansible.plugins.connection import ConnectionBase

DOCUMENTATION = """
name: kinds_connection
short_description: runs commands in a shell
description: Runs commands in a shell.
options:
  launcher: {description: The program that starts the shell., default: env, vars: [{name: ansible_kinds_launcher}]}
  pipelining: {description: Whether modules come on standard input., type: bool, default: true}
"""


class Connection(ConnectionBase):
    transport = "kinds_connection"
    has_pipelining = True
    commands = 0

    def _connect(self):
        self._connected = True
        return self

    def exec_command(self, cmd, in_data=None, sudoable=True):
        super().exec_command(cmd, in_data, sudoable)
        self.commands += 1
        cmd = cmd.replace("COMMANDS", str(self.commands))
        done = subprocess.run([self.get_option("launcher"), "sh", "-c", cmd], input=in_data or b"", capture_output=True)
        return done.returncode, done.stdout, done.stderr

    def put_file(self, in_path, out_path):
        shutil.copyfile(in_path, out_path)

    fetch_file = put_file

    def close(self):
        self._connected = False
