- debug: {var: group_secret}
- debug:
    msg: "lookup {{ lookup('community.sops.sops', 'token.sops.txt') }}"
- debug:
    msg: "filter {{ lookup('file', 'token.sops.txt') | community.sops.decrypt(input_type='binary', output_type='binary') }}"
- community.sops.load_vars: {file: secrets.sops.yml}
- debug: {msg: ["{{ loaded }}", "{{ expression }}"]}
- community.sops.load_vars: {file: secrets.sops.yml, name: evaluated, expressions: evaluate-on-load}
- debug: {var: evaluated}
- community.sops.load_vars: {file: secrets.sops.yml, name: lazy, expressions: lazy-evaluation}
- debug: {var: lazy}
- community.sops.load_vars: {file: missing.sops.yml}
  ignore_errors: true
- community.sops.sops_encrypt:
    path: "{{ playbook_dir }}/written.sops.yml"
    content_yaml: {written: "{{ group_secret }}"}
  loop: [first, again]
