- name: first
  hosts: h1,h2
  gather_facts: false
  tasks:
    - name: say
      command: "echo {{ item }}"
      loop: [a, b]
    - fail: {msg: "no"}
      when: inventory_hostname == 'h2'
      ignore_errors: true
    - ping:
    - debug: {msg: hi}
      changed_when: true
      notify: told
    - include_tasks: more.yml
    - command: "false"
      register: r
      until: r.rc == 0
      retries: 1
      delay: 0
      when: inventory_hostname == 'h1'
  handlers:
    - name: told
      ping:
- hosts: nobody
  tasks: []
