- hosts: all
  gather_facts: false
  tasks:
    - ping: {data: "{{ groups.all | reject('eq', inventory_hostname) | map('extract', hostvars, 'label') | join | hash }}"}
