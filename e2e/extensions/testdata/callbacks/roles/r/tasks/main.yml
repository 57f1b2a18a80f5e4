- name: in role {{ who }}
  debug: {msg: "{{ who }}"}
  tags: [t1]
- command: echo changed
  notify: role handler
