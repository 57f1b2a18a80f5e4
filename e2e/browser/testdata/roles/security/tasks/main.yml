- name: Limit login attempts
  ansible.builtin.lineinfile: {path: /etc/ssh/sshd_config, regexp: ^MaxAuthTries, line: MaxAuthTries 10}
