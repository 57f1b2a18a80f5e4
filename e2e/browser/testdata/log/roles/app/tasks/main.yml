- name: Ping
  ping:
- name: Greet
  debug: {msg: "<script>alert(1)</script>"}
- name: Configure
  template: {src: app.conf.j2, dest: "{{ playbook_dir }}/../{{ inventory_hostname }}.conf", mode: "0644"}
  diff: true
  notify: Restart
- name: Loop
  debug: {msg: "{{ item | upper }}"}
  loop: [alpha, beta]
  when: item == 'beta'
- name: Count
  command: seq 80
- name: First gate
  shell: until test -e {{ playbook_dir }}/first; do sleep 0.1; done
  changed_when: false
- name: Secret
  command: echo {{ item }}
  loop: [marmalade]
  no_log: true
- name: Warn
  find: {paths: /no/such/directory}
- name: Second gate
  shell: until test -e {{ playbook_dir }}/second; do sleep 0.1; done
  changed_when: false
- block:
    - name: Try
      template: {src: missing.j2, dest: "{{ playbook_dir }}/../missing"}
  rescue:
    - name: Recover
      debug: {var: ansible_failed_task.name}
- name: Tolerate
  command: "false"
  ignore_errors: true
- name: Check the disk
  shell: echo no disk on {{ inventory_hostname }} >&2; exit 3
  when: inventory_hostname == 'db1'
