DOCUMENTATION = '''
name: careless
short_description: puts the password on the command line
description: It runs the program gate.
options:
  become_exe: {description: The program., env: [{name: GATE_EXE}]}
  become_pass: {description: The password., vars: [{name: gate_passphrase}]}
'''
from ansible.plugins.become import BecomeBase


class BecomeModule(BecomeBase):
    name = 'careless'

    def build_become_command(self, cmd: str, shell: object) -> str:
        return 'echo %s | %s keeper locked %s' % (self.get_option('become_pass'), self.get_option('become_exe'), cmd)
