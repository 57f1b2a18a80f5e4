- name: Release
  hosts: all
  gather_facts: false
  roles: [app]
  tasks:
    - ara_record: {key: stage, value: "{{ item }}"}
      loop: [testing, production, production]
    - ara_playbook:
      register: current
    - ara_label: {state: present, labels: [released]}
    - debug:
        msg: "{{ current.playbook.status }} with {{ lookup('ara_api', '/api/v1/records?playbook=%d' % current.playbook.id).count }} records"
