- hosts: role_web_server
  gather_facts: false
  tasks:
    - copy:
        dest: ~/instance
        content: "{{ release }} {{ private_ip_address }} {{ tags.Note }} {{ launch_time | type_debug }}\n"
