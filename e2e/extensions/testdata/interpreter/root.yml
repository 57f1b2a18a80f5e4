# The expected values are those of ansible-core 2.19.12 with pipelining. dir is an empty directory.
- hosts: all
  gather_facts: false
  vars: {ansible_python_interpreter: /usr/bin/python3}
  tasks:
    - copy:
        dest: "{{ dir }}/python"
        mode: "0755"
        content: |
          #!/bin/sh
          cd / && exec setpriv --reuid=65534 --regid=65534 --clear-groups /usr/bin/python3 "$@"
    - {command: id -u, vars: {ansible_python_interpreter: "{{ dir }}/python"}, register: user}
    - assert: {that: user.stdout == '65534'}
