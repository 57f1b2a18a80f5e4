- hosts: all:!nopython
  gather_subset: [min]
  tasks:
    - assert: {that: ansible_facts.distribution == 'Debian'}
    - copy: {content: "{{ inventory_hostname }}\n", dest: "/var/tmp/ordinary", mode: "0644"}
    - lineinfile: {path: /etc/ordinary.conf, line: "host={{ inventory_hostname }}", create: true, mode: "0644"}
      become: true
    - service: {name: ssh, state: started}
      become: true
    - getent: {database: passwd, key: daemon} # a module in Python
    - command: id -un
      become: true
      become_user: daemon
      register: user
      failed_when: user.stdout != 'daemon'
    - command: /bin/false
      ignore_errors: true
    - command: cat /var/tmp/ordinary /etc/ordinary.conf
      register: files
      changed_when: false
      failed_when: files.stdout_lines != [inventory_hostname, 'host=' ~ inventory_hostname]
    - file: {path: "{{ item }}", state: absent}
      become: true
      loop: [/var/tmp/ordinary, /etc/ordinary.conf]

- hosts: all
  gather_facts: false
  tasks:
    - raw: id -un
      become: true
      register: user
      failed_when: user.stdout | trim != 'root'
