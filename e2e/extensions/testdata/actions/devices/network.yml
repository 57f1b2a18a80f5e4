- hosts: ios
  gather_facts: false
  ignore_errors: true
  tasks:
    - cisco.ios.ios_command: {commands: [show privilege]}
    - ansible.netcommon.cli_command: {command: show version}
    - ansible.netcommon.cli_config: {config: ip domain name mock.example}
    - ansible.netcommon.cli_backup: {dir_path: "{{ playbook_dir }}", filename: backup.cfg}
    - ansible.netcommon.net_ping: {dest: 127.0.0.1}
    - ansible.netcommon.network_resource: {name: hostname, state: gathered}
    - ansible.netcommon.net_get: {src: missing.cfg, protocol: sftp}
    - ansible.netcommon.net_put: {src: greeting.j2, protocol: sftp}
    - ansible.netcommon.netconf_get:
    - ansible.netcommon.grpc_get:
    - ansible.utils.cli_parse:
        command: show privilege
        parser: {name: ansible.utils.json}
    # The mock does not have the prompts of VyOS, so this plugin gets the connection of IOS.
    - vyos.vyos.vyos_command: {commands: [show version]}

- hosts: eos
  gather_facts: false
  tasks: [{arista.eos.eos_command: {commands: [show version]}, ignore_errors: true}]

- hosts: iosxr
  gather_facts: false
  tasks: [{cisco.iosxr.iosxr_command: {commands: [show version]}, ignore_errors: true}]

- hosts: nxos
  gather_facts: false
  tasks: [{cisco.nxos.nxos_command: {commands: [show version]}, ignore_errors: true}]

- hosts: junos
  gather_facts: false
  tasks: [{junipernetworks.junos.junos_command: {commands: [show version]}, ignore_errors: true}]
