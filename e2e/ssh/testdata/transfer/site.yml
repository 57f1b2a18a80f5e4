# Writes what the tasks return to the file `report`. The test compares it, and the files on both sides.
- hosts: h1
  gather_facts: false
  vars:
    seen: []
    ansible_shell_allow_world_readable_temp: true # the host has no setfacl
    ansible_python_interpreter: /usr/bin/python3
  tasks:
    - include_tasks: fetch.yml
      loop: [{name: login, become: false, user: root}, {name: root, become: true, user: root}, {name: same, become: true, user: deploy}]
      loop_control: {loop_var: who}
    - include_tasks: send.yml
      loop: [{name: login, become: false, user: root}, {name: root, become: true, user: root}, {name: ops, become: true, user: ops}]
      loop_control: {loop_var: who}
    - fetch: {src: "{{ playbook_dir }}/files/0600", dest: got/local, flat: true}
      delegate_to: localhost
      vars: {ansible_remote_tmp: $HOME/.ansible/tmp}
    - copy: {content: "{{ seen | to_nice_json }}", dest: "{{ playbook_dir }}/report"}
      delegate_to: localhost
      vars: {ansible_remote_tmp: $HOME/.ansible/tmp}
