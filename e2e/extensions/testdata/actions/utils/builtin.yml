# These tasks need no other collection and no library.
- hosts: all
  gather_facts: false
  vars:
    http: 80
    before: {web: {ports: ["{{ http }}", 443]}}
  tasks:
    - ansible.utils.cli_parse:
        command: "echo '{\"links\": 2}'"
        parser: {name: ansible.utils.json}
        set_fact: counted
    - ansible.utils.update_fact:
        updates: [{path: "before.web.ports[1]", value: 8443}]
      register: updated
    - ansible.utils.fact_diff: {before: "{{ before }}", after: "{{ updated.before }}"}
    - assert:
        that:
          - counted.links == 2
          - updated.before.web.ports[1] == 8443
