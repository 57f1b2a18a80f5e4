- hosts: win
  gather_facts: false
  ignore_errors: true
  tasks:
    - ansible.windows.win_copy: {src: 'C:\a', dest: 'C:\b', remote_src: true}
    - ansible.windows.win_template: {src: greeting.j2, dest: 'C:\greeting'}
      check_mode: true
    - ansible.windows.win_powershell: {script: Get-Date}
    - ansible.windows.win_reboot:
      check_mode: true
    - ansible.windows.win_updates: {state: searched}
    - community.windows.win_pssession_configuration: {name: maintenance}
      check_mode: true
    - microsoft.ad.domain: {dns_domain_name: mock.example, safe_mode_password: not-a-secret}
    - microsoft.ad.domain_child: {dns_domain_name: child.mock.example}
    - microsoft.ad.membership: {state: workgroup, workgroup_name: mock}
