# Each kind of switch is the mock of Cisco IOS, and each API answers with the path of the request.
# The test fills in the ports.
all:
  vars: {ansible_host: 127.0.0.1, ansible_user: admin, ansible_password: login-secret}
switches:
  vars:
    ansible_connection: ansible.netcommon.network_cli
    ansible_network_cli_ssh_type: paramiko
    ansible_port: SWITCH_PORT
  hosts:
    ios:
      ansible_network_os: cisco.ios.ios
      ansible_become: true
      ansible_become_method: enable
      ansible_become_password: enable-secret
    eos: {ansible_network_os: arista.eos.eos}
    iosxr: {ansible_network_os: cisco.iosxr.iosxr}
    nxos: {ansible_network_os: cisco.nxos.nxos}
    junos: {ansible_network_os: junipernetworks.junos.junos}
apis:
  vars:
    ansible_connection: ansible.netcommon.httpapi
    ansible_httpapi_port: WEB_PORT
  hosts:
    checkpoint: {ansible_network_os: check_point.mgmt.checkpoint}
    qradar: {ansible_network_os: ibm.qradar.qradar}
    sonic: {ansible_network_os: dellemc.enterprise_sonic.sonic}
    splunk: {ansible_network_os: splunk.es.splunk}
windows:
  hosts:
    win:
      ansible_connection: winrm
      ansible_port: WEB_PORT
      ansible_winrm_scheme: http
      ansible_winrm_transport: basic
