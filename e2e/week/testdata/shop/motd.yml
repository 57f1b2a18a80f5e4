- hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Write the message of the day
      copy: {src: motd, dest: /etc/motd, mode: "0644"}
