- name: Report
  debug: {msg: The settings changed.}
