- name: Service
  service: {name: "{{ hardening_service }}", state: started}

- name: Settings
  lineinfile:
    path: "{{ hardening_dir }}/settings"
    regexp: "^{{ item.key }} "
    line: "{{ item.key }} {{ item.value }}"
    create: true
    validate: test -s %s
    mode: "0644"
  with_items:
    - {key: Port, value: "{{ hardening_port }}"}
    - {key: RootLogin, value: "{{ hardening_root_login }}"}
    - {key: Passwords, value: "no"}
    - {key: Forwarding, value: "no"}
  notify: Report

- name: Users
  lineinfile: {path: "{{ hardening_dir }}/settings", line: "Allow {{ item }}"}
  with_items: "{{ hardening_users }}"
  when: hardening_users | length > 0

- name: Limits
  template: {src: limits.j2, dest: "{{ hardening_dir }}/{{ item }}.limits", mode: "0644"}
  with_items: [soft, hard]
  notify: Report
