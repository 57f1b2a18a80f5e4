- import_playbook: builtin.yml

- hosts: all
  gather_facts: false
  vars:
    schema: {type: object, properties: {STATE: {const: up}}}
  roles: [report]
