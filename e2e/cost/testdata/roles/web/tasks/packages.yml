- name: Packages
  apt: name=openssh-server state=present

- name: Tools
  apt: {name: [python3, sudo]}
