- hosts: windows
  vars: {ansible_shell_type: powershell}
  tasks:
    - raw: Get-Date
    - win_ping: {data: "{{ ansible_os_family }}"}
    - meta: reset_connection
    - ansible.windows.win_shell: dir {{ ansible_env.TEMP }}
      become: true
      become_method: runas
      become_user: operator
      become_flags: logon_type=batch
    - ansible.windows.win_file: {path: 'C:\gone', state: absent}
      check_mode: true
