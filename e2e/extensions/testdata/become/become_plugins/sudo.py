DOCUMENTATION = '''
name: sudo
short_description: replaces a built-in method, and finds its prompt by a pattern
description: It runs the program gate.
options:
  become_exe: {description: The program., env: [{name: GATE_EXE}]}
  become_pass: {description: The password., vars: [{name: gate_passphrase}]}
'''
import re

from ansible.plugins.become import BecomeBase


class BecomeModule(BecomeBase):
    name = 'sudo'
    prompt = True

    def check_password_prompt(self, b_output: bytes) -> bool:
        return bool(re.match(rb'passphrase of \w+:', b_output, re.I))

    def build_become_command(self, cmd: str, shell: object) -> str:
        super().build_become_command(cmd, shell)
        return '%s replaced locked %s' % (self.get_option('become_exe'), self._build_success_command(cmd, shell))
