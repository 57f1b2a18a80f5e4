all:
  vars: {ansible_host: 127.0.0.1}
  hosts:
    switch:
      ansible_connection: ansible.netcommon.network_cli
      ansible_network_os: cisco.ios.ios
      ansible_network_cli_ssh_type: paramiko
      ansible_port: "{{ lookup('env', 'SWITCH_PORT') }}"
    api:
      ansible_connection: httpapi
      ansible_network_os: ansible.netcommon.restconf
      ansible_httpapi_port: "{{ lookup('env', 'WEB_PORT') }}"
      ansible_httpapi_use_proxy: false
windows:
  vars:
    ansible_port: "{{ lookup('env', 'WEB_PORT') }}"
    ansible_winrm_scheme: http
    ansible_winrm_transport: basic
    ansible_psrp_protocol: http
    ansible_psrp_auth: basic
    ansible_psrp_message_encryption: never
  hosts:
    by_winrm: {ansible_connection: winrm}
    by_psrp: {ansible_connection: psrp}
    locked_out: {ansible_connection: winrm, ansible_password: not-the-one}
