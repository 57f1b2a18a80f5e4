- hosts: all
  gather_facts: false
  become: true
  become_method: acme.tools.gate
  ignore_errors: true
  roles: [r]
  tasks:
    - shell: echo $GATE_USER $GATE_REALM
      register: configured
    - script: who.sh
      become_user: keyword
      vars: {gate_realm: "of-{{ inventory_hostname }}"}
      register: script
    - raw: printenv GATE_USER
      become_user: keyword
      vars: {ansible_become_user: variable, gate_realm: locked}
      register: password
    - raw: printenv GATE_USER
      become_method: sudo
      register: replaced
    - raw: printenv GATE_USER
      vars: {gate_realm: locked, gate_passphrase: not-the-one}
      register: wrong
    - raw: printenv GATE_USER
      vars: {gate_realm: batch, gate_passphrase: ""}
      register: missing
    - debug:
        msg: >-
          RESULTS {{ [encoded, configured, script, password, replaced] | map(attribute='stdout') | map('split') | map('last') | join(',') }}
          {{ configured.stdout.split()[0] }} {{ script.stdout.split()[0] }} / {{ wrong.msg }} / {{ missing.msg }}
