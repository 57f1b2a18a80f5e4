- name: Restart
  command: "true"
