- hosts: devices
  gather_facts: false
  vars: {colour: blue}
  tasks:
    - shell: echo {{ colour }} {{ item }} $greeting $LIGHT
      environment: {LIGHT: "on"}
      loop: [1, 2]
      register: r
    - debug: {var: "r.results[1].stdout"}
    - template: {src: a.j2, dest: "{{ playbook_dir }}/{{ inventory_hostname }}.txt", mode: "0600"}
    - copy: {content: "{{ colour }}", dest: "{{ playbook_dir }}/{{ inventory_hostname }}.txt", mode: "0600"}
      check_mode: true
      diff: true
    - setup: {gather_subset: [min]}
    - debug: {msg: "{{ ansible_facts.system }}"}
    - shell: exit 3
      ignore_errors: true
    - command: echo delegated from {{ inventory_hostname }}
      delegate_to: sw1
    - fail: {msg: "{{ colour }}"}
      when: r.results | length != 2
