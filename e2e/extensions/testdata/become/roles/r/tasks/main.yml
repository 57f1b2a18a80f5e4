- raw: printenv GATE_USER
  become_method: encoded
  register: encoded
