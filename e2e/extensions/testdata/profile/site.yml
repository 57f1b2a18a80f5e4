- hosts: all
  gather_facts: false
  vars:
    ansible_python_interpreter: /usr/bin/python3
    piped: "{{ lookup('pipe', 'sleep 0.2') }}"
  tasks:
    - command: sleep 0.15
    - child:
    - debug:
        msg: "{{ [piped] | slow }} {{ nested | map('upper') | list }}"
      vars:
        nested: ["{{ 'a' | slow }}"]
    - command: flock {{ playbook_dir }} sleep 0.05
      no_log: true
    - tags: [never, more]
      block:
        - shell: true && nice sleep 0 && timeout 0.3 sleep 9 || true
        - script: nap.sh
        - nap:
        - ping:
          become: true
          become_user: nobody
          become_exe: "{{ playbook_dir }}/slow-sudo"
        - command: "false"
          register: tried
          until: tried.attempts == 2
          failed_when: false
          delay: 1
        - command: "true"
          async: 30
          poll: 1
        - pause: {seconds: 1}
        - setup: {gather_subset: min}
          delegate_to: localhost
