- import_playbook: variable-check.yml
  vars: {playbook: server.yml}
- hosts: web:&{{ env }}
  gather_facts: false
  roles: [connection]
- hosts: web:&{{ env }}
  become: true
  roles: [common, fail2ban, hosts, users, sshd]
