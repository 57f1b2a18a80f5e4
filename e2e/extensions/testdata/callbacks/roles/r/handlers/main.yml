- name: role handler
  debug: {msg: handled in role}
