- hosts: agent:agentless
  gather_facts: false
  tasks:
    - remember: {text: kept}
    - name: A host cannot add hosts to the inventory
      adds_host:
    - once:
      collections: [ansible.builtin, ansible.legacy]
      register: once
    - assert:
        that:
          - (once is defined) == (inventory_hostname == 'agent')
          - hostvars.agent.once.collections == ['ansible.builtin', 'ansible.legacy']
          - hostvars.agent.once.warnings == ['from an action']
          - remembered == 'kept'
          - ansible_facts.remembered_fact == inventory_hostname
          - "'remembering' in group_names"
          - "'remembering_too' in group_names"
          - groups.added == ['first', 'second'] and hostvars.second.order == 'second'
          - "'intruder' not in groups.all"

- hosts: agent
  gather_facts: false
  tasks:
    - name: A plugin's templar has _task
      command: echo hello
      vars:
        printed: "{{ _task.result.stdout }}"
      failed_when: lookup('rendered', 'printed') != 'hello'
