- hosts: all
  become: true
  vars: {security_ssh_permit_root_login: prohibit-password}
  roles: [geerlingguy.security, geerlingguy.nginx, geerlingguy.git, geerlingguy.pip]
