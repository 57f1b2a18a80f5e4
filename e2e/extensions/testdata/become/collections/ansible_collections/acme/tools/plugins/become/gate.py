DOCUMENTATION = '''
name: gate
short_description: becomes a user through the program gate
description: It has options from every source.
options:
  become_user: {description: The user., default: keeper, vars: [{name: ansible_become_user}]}
  become_exe: {description: The program., env: [{name: GATE_EXE}]}
  become_pass: {description: The password., vars: [{name: gate_passphrase}]}
  realm: {description: The realm., ini: [{section: gate, key: realm}], vars: [{name: gate_realm}]}
'''
from ansible.plugins.become import BecomeBase


class BecomeModule(BecomeBase):
    name = 'gate'
    fail = ('gate: denied',)
    missing = ('gate: no passphrase',)

    def build_become_command(self, cmd: str, shell: object) -> str:
        super().build_become_command(cmd, shell)
        if self.get_option('become_pass'):
            self.prompt = 'Passphrase of %s:' % self.get_option('become_user')
        return ' '.join([*map(self.get_option, ('become_exe', 'become_user', 'realm')), self._build_success_command(cmd, shell)])
