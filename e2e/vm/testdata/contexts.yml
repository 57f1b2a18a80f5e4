# Prints a line that starts with "context:" for each process and new file.
- hosts: vm
  gather_subset: [min]
  tasks:
    - shell: &show >-
        f=$(mktemp) && echo "$(id -un) $(id -Z) $(stat -c %C "$f")" && rm "$f"
      register: login
    - shell: *show
      become: true
      register: root
    - shell: *show
      become: true
      become_user: ops
      register: ops
    - shell: *show
      async: 300
      poll: 1
      register: background
    - tempfile: {state: directory, path: /var/tmp} # a module in Python
      register: dir
    - copy: {content: "login\n", dest: "{{ dir.path }}/login"}
    - lineinfile: {path: "{{ dir.path }}/root", line: root, create: true}
      become: true
    - file: {path: "{{ dir.path }}/directory", state: directory}
      become: true
    - command: {cmd: "stat -c '%n %C' . login root directory", chdir: "{{ dir.path }}"}
      register: files
    - become: true
      block: # these start programs that the policy confines
        - service: {name: cron, state: restarted}
        - group: {name: labelled, state: "{{ item }}"}
          loop: [present, absent]
        - cron: {name: labelled, job: /bin/true, state: "{{ item }}"}
          loop: [present, absent]
        - shell: ip address && restorecon -nv /etc/hosts
        - file: {path: "{{ dir.path }}", state: absent}
    - debug:
        msg: "{{ (login.stdout_lines + root.stdout_lines + ops.stdout_lines + background.stdout_lines + files.stdout_lines) | map('regex_replace', '^', 'context: ') }}"
