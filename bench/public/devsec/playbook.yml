- hosts: all
  become: true
  vars:
    # A lab host shares its kernel with the machine.
    os_auditd_enabled: false
    os_modprobe_enabled: false
    os_sysctl_enabled: false
  pre_tasks:
    - name: Make the host keys that the role expects
      ansible.builtin.command: {cmd: ssh-keygen -A, creates: /etc/ssh/ssh_host_ecdsa_key}
  roles: [devsec.hardening.os_hardening, devsec.hardening.ssh_hardening]
