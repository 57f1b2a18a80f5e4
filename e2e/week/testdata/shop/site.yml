- hosts: all
  gather_facts: false
  become: true
  roles: [acme.shop.theme, shop]
