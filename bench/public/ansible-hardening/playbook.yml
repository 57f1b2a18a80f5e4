- hosts: all
  become: true
  vars:
    # A lab host shares its kernel and its clock with the machine.
    security_rhel7_enable_auditd: false
    security_rhel7_enable_linux_security_module: false
    security_rhel7_enable_chrony: false
    security_rhel7_enable_aide: false  # Its installation alone takes longer than the rest of the role.
  roles: ["{{ playbook_dir }}/../checkout"]
