- cisco.ios.ios_config: {src: base.j2}
  become: true
  become_method: enable
