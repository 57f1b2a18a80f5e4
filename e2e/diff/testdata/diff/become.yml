- name: become variants
  play: {ignore_unreachable: true}
  passes: [first]
  tasks:
    - command: id -un
      become_user: nosuchuser
    - command: id -un
      become_user: svc
    - command: id -un
      become_method: su
    - command: id -un
      become_method: nosuchmethod
    - command: id -un
      become: true
      become_user: plain
      become_flags: "-H -S -n"
    - command: id -un
      become: false
    - command: id -un
      vars: {ansible_become_exe: /nonexistent/sudo}
    - command: id -un
      become_user: "{{ 'pl' ~ 'ain' }}"
- name: wrong password
  play: {become: true, ignore_unreachable: true, vars: {ansible_user: ops, ansible_become_password: wrong}}
  passes: [first]
  tasks:
    - command: id -un
- name: no password
  play: {become: true, ignore_unreachable: true, vars: {ansible_user: ops}}
  passes: [first]
  tasks:
    - command: id -un
