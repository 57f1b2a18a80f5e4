from ansible.plugins.become import BecomeBase

DOCUMENTATION = """
name: kinds_become
short_description: sets a variable instead of changing the user
description: Sets a variable instead of changing the user.
options:
  become_user: {description: The user., vars: [{name: ansible_become_user}], keyword: [{name: become_user}]}
  become_pass: {description: The password., vars: [{name: ansible_become_password}]}
"""


class BecomeModule(BecomeBase):
    name = "kinds_become"

    def build_become_command(self, cmd, shell):
        super().build_become_command(cmd, shell)
        return f"env BECAME={self.get_option('become_user')} {self._build_success_command(cmd, shell)}"
