- hosts: role_*
  connection: local
  gather_facts: false
  tasks:
    - run_once: true
      debug:
        msg:
          groups: "{{ groups }}"
          group_names: "{{ group_names }}"
          variables: "{{ own }}"
          text: "as text: {{ own }}"
          types: "{{ own.values() | map('type_debug') }}"
      vars:
        own: "{{ hostvars[inventory_hostname] | dict2items | rejectattr('key', 'match', 'ansible_(?!host)') | sort(attribute='key') | items2dict }}"
