- hosts: localhost
  gather_facts: false
  tasks:
    - name: Launch an instance
      debug:
        msg: "{{ groups.all }} {{ lookup('pipe', 'expr $(cat size) + 1 >next && mv next size') }}"
    - meta: refresh_inventory
    - debug:
        var: groups
