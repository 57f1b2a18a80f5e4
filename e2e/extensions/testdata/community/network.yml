- hosts: switch
  roles: [switch]
  tasks:
    - debug: {var: ansible_net_version}
    - cisco.ios.ios_command: {commands: [show privilege]}
    - meta: reset_connection
    - wait_for: {timeout: 2}  # ansible-core's process for the connection takes a moment to end
      delegate_to: localhost
    - ansible.netcommon.cli_command: {command: show nonsense}
      ignore_errors: true
- hosts: api
  gather_facts: false
  tasks:
    - ansible.netcommon.restconf_get: {path: "/data/{{ hostvars.switch.ansible_net_hostname }}"}
