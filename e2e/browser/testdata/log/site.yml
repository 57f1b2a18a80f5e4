- name: Deploy
  hosts: all
  gather_facts: false
  roles: [app]
