- name: First
  hosts: up
  gather_facts: false
  roles: [r]
  pre_tasks:
    - name: pre
      debug: {msg: pre}
  tasks:
    - debug: {msg: never}
      when: inventory_hostname == 'nobody'
    - debug: {msg: "{{ item }}"}
      loop: [1, 2, 3]
      when: item != 2
    - debug: {msg: "{{ item }}"}
      loop: [1, 2]
      when: false
    - include_tasks: inc.yml
      loop: [x, y]
    - include_tasks: more.yml
      when: inventory_hostname == 'h1'
    - import_tasks: more.yml
    - include_role: {name: r}
      vars: {who: included}
    - name: block
      block:
        - command: "false"
      rescue:
        - debug: {msg: "{{ ansible_failed_task.name }}"}
      always:
        - debug: {msg: always}
    - command: "false"
      ignore_errors: true
    - name: delegated
      command: echo hi
      delegate_to: h2
    - command: "test -e {{ dir }}/{{ inventory_hostname }}"
      register: r
      retries: 2
      delay: 0
      until: r.rc == 0
      ignore_errors: true
    - shell: sleep 0.2
      async: 60
      poll: 1
    - template: {src: t.j2, dest: "{{ dir }}/{{ inventory_hostname }}", mode: "0600"}
    - copy: {content: "secret", dest: "{{ dir }}/s{{ inventory_hostname }}"}
      no_log: true
    - command: echo {{ item }}
      loop: [s1, s2]
      no_log: true
    - set_stats: {data: {a: 1}}
    - set_fact: {b: "{{ inventory_hostname }}"}
    - name: once
      debug: {msg: once}
      run_once: true
      tags: a,b
    - file: {path: "{{ dir }}/dirs", state: directory, mode: "0755"}
      check_mode: true
      diff: true
      when: inventory_hostname == 'h1'
    - meta: flush_handlers
    - command: "false"
      when: inventory_hostname == 'h2'
    - debug: {msg: "only h1"}
- hosts: nobody
  tasks:
    - debug:
- hosts: up
  gather_facts: false
  serial: 1
  tasks:
    - debug: {msg: serial}
- name: Some are gone
  hosts: all
  gather_facts: false
  vars: {of_play: 1}
  tasks:
    - ping:
      ignore_unreachable: "{{ inventory_hostname == 'nobody' }}"
    - debug: {msg: left}
