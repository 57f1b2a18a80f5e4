DOCUMENTATION = '''
name: encoded
short_description: encodes its command
description: It runs the program gate.
options:
  become_exe: {description: The program., env: [{name: GATE_EXE}]}
  become_pass: {description: The password., vars: [{name: gate_passphrase}]}
'''
import base64

from ansible.plugins.become import BecomeBase


class BecomeModule(BecomeBase):
    name = 'encoded'

    def build_become_command(self, cmd: str, shell: object) -> str:
        super().build_become_command(cmd, shell)
        text = base64.b64encode(self._build_success_command(cmd, shell).encode()).decode()
        return '%s encoded open /bin/sh -c "$(echo %s | base64 -d)"' % (self.get_option('become_exe'), text)
