- hosts: all
  roles: [no_such_role]
