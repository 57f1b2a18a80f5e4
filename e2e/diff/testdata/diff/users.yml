- name: copy
  as: [plain, login, direct]
  prep: "echo old > theirs; chmod 644 theirs; mkdir shut; chmod 700 shut"
  tasks:
    - copy: {content: "x\n", dest: "{{ d }}/a", mode: "0640"}
    - copy: {src: plain.txt, dest: "{{ d }}/b", backup: true}
    - copy: {content: new, dest: "{{ d }}/theirs"}
    - copy: {content: new, dest: "{{ d }}/shut/f"}
    - copy: {content: new, dest: "{{ d }}/a", owner: root}
    - copy: {content: new, dest: "{{ d }}/v", validate: "grep -q new %s"}
    - copy: {src: plain.txt, dest: ~/from_copy}
    - copy: {remote_src: true, src: "{{ d }}/theirs", dest: "{{ d }}/again"}
- name: directory
  as: [plain, login, direct]
  tasks:
    - copy: {src: tree/, dest: "{{ d }}/t"}
    - copy: {src: tree, dest: "{{ d }}/", mode: "u=rwX,go=", directory_mode: "0750"}
    - copy: {src: single, dest: /root/refused}
- name: template
  as: [plain, login, direct]
  tasks:
    - template: {src: simple.j2, dest: "{{ d }}/t", mode: "0600"}
      vars: {x: 1}
    - template: {src: simple.j2, dest: /etc/refused}
- name: script
  as: [plain, login, direct]
  passes: [check, first]
  tasks:
    - script: script.sh one "two three"
      environment: {VAR: set}
    - script: {cmd: script.py a, executable: /usr/bin/python3}
    - script: {cmd: script.sh, chdir: "{{ d }}", creates: "{{ d }}/none"}
    - script: {cmd: script.sh, chdir: /root}
- name: fetch
  as: [plain, login, direct]
  passes: [first, second]
  prep: "echo secret > s; chmod 600 s; echo open > o; chmod 644 o; mkdir dir"
  tasks:
    - fetch: {src: "{{ d }}/s", dest: "{{ playbook_dir }}/got/"}
    - fetch: {src: "{{ d }}/o", dest: "{{ playbook_dir }}/got/"}
    - fetch: {src: "{{ d }}/dir", dest: "{{ playbook_dir }}/got/"}
    - fetch: {src: "{{ d }}/none", dest: "{{ playbook_dir }}/got/", fail_on_missing: false}
    - slurp: {src: "{{ d }}/s"}
    - slurp: {src: "{{ d }}/o"}
- name: unarchive
  as: [plain, login, direct]
  tasks:
    - unarchive: {src: arch.tar.gz, dest: "{{ d }}"}
    - unarchive: {src: arch.zip, dest: "{{ d }}", creates: "{{ d }}/none"}
    - unarchive: {src: arch.tar, dest: /root}
- name: assemble
  as: [plain, login, direct]
  tasks:
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/whole"}
    - assemble: {src: frag, remote_src: false, dest: /etc/refused}
- name: commands
  as: [plain, login, direct]
  passes: [check, first]
  tasks:
    - command: id -un
    - shell: echo $HOME; umask; pwd; id
    - raw: id -un; pwd
    - command: cat /etc/shadow
      register: c
      no_log: true
    - command: sleep 1
      async: 20
      poll: 1
    - service: {name: sleeper, state: started}
    - package: {name: voltest-none}
    - file: {path: "{{ d }}/f", state: touch, mode: "0600"}
    - tempfile: {}
      register: tf
      no_log: true
    - wait_for_connection: {timeout: 10}
