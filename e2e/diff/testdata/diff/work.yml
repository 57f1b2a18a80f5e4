- name: scripts
  as: [root, plain, login, direct]
  passes: [check, first]
  prep: "touch there"
  tasks:
    - script: script.sh a "b c" 'd'
      environment: {VAR: set, RC: "3"}
    - script: {cmd: script.sh x, creates: "{{ d }}/there"}
    - script: {cmd: script.sh x, removes: "{{ d }}/there", chdir: "{{ d }}"}
    - script: {cmd: script.py 1 2, executable: /usr/bin/python3 -u}
    - script: {cmd: script.py, executable: /nonexistent/python}
    - script: script.sh {{ item }}
      loop: [one, two]
- name: jobs
  as: [root, plain, login, direct]
  passes: [first]
  tasks:
    - command: id -un
      async: 20
      poll: 1
    - shell: exit 3
      async: 20
      poll: 1
    - file: {path: "{{ d }}/made", state: touch}
      async: 20
      poll: 1
    - command: sleep 10
      async: 1
      poll: 1
    - command: id -un
      async: 20
      poll: 0
      register: job
    - wait_for: {timeout: 3}
    - async_status: {jid: "{{ job.ansible_job_id }}"}
      register: st
      until: st.finished
      retries: 20
      delay: 1
      no_log: true
    - async_status: {jid: "{{ job.ansible_job_id }}", mode: cleanup}
    - async_status: {jid: "{{ job.ansible_job_id }}"}
- name: out of time
  as: [root, plain, login, direct]
  passes: [first]
  tasks:
    - command: sleep 60
      timeout: 5
    - command: "sleep {{ item }}"
      loop: [0, 60]
      timeout: 10
    - block:
        - shell: sleep 60
          timeout: 5
      rescue:
        - debug: {msg: "{{ ansible_failed_result.msg }}"}
    - command: "true"
      timeout: 30
    - command: "true"
      timeout: 0
- name: packages and services
  as: [root, plain, login, direct]
  prep: systemctl stop sleeper
  passes: [check, first]
  tasks:
    - package: {name: tar, state: present}
    - package: {name: tar, use: apt}
    - package: {name: tar, use: nosuch}
    - service: {name: sleeper, state: started, use: systemd}
    - service: {name: sleeper, state: started}
    - service: {name: nosuch, state: started}
    - service: {name: sleeper, state: started, use: nosuch}
    - systemd: {name: sleeper, state: started}
- name: asking
  as: [root, plain, login, direct]
  prep: "mkdir -m 700 closed; touch closed/f"
  passes: [check, first]
  tasks:
    - stat: {path: "{{ item }}"}
      loop: [/etc/sudoers, /root/x, /nonexistent]
      no_log: true
    - find: {paths: /usr/share/common-licenses, recurse: true, checksum_algorithm: sha1, get_checksum: true, patterns: "GPL*"}
    - find: {paths: "{{ d }}/closed", patterns: "*"}
      no_log: true
    - getent: {database: passwd, key: plain}
    - gather_facts: {gather_subset: ["!all", "!min", "user"]}
      no_log: true
    - wait_for: {path: /etc/hostname}
    - wait_for: {port: 8098, timeout: 1}
    - wait_for_connection: {timeout: 10, sleep: 1}
    - uri: {url: "http://127.0.0.1:8099/data.json", return_content: true}
    - raw: id -un
- name: editing
  as: [root, plain, login, direct]
  prep: "printf 'a=1\\nb=2\\n' > f; chmod 666 f; echo x > theirs"
  tasks:
    - lineinfile: {path: "{{ d }}/f", regexp: "^a=", line: "a=3"}
    - lineinfile: {path: "{{ d }}/f", line: "c=1", insertbefore: BOF}
    - blockinfile: {path: "{{ d }}/f", block: "x\ny", marker: "# {mark} m"}
    - replace: {path: "{{ d }}/f", regexp: "b=(\\d)", replace: 'b=<\1>'}
    - lineinfile: {path: "{{ d }}/theirs", line: mine}
    - lineinfile: {path: "{{ d }}/none", line: mine, create: true, mode: "0600"}
    - file: {path: "{{ d }}/dir/below", state: directory, mode: "0750"}
    - file: {path: "{{ d }}/theirs", state: absent}
    - file: {path: "{{ d }}/ln", src: f, state: link}
    - get_url: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/got", mode: "0640"}
- name: elsewhere
  as: [root, plain, login, direct]
  passes: [check, first]
  tasks:
    - command: id -un
      delegate_to: other
      become_user: "{{ item }}"
      loop: [plain, svc, root]
    - copy: {content: x, dest: "{{ d }}/a"}
      delegate_to: other
    - command: id -un
      delegate_to: localhost
      become: false
      register: here
    - setup: {gather_subset: ["!all", "!min", "user"]}
      delegate_to: other
      delegate_facts: true
      no_log: true
    - debug: {msg: "{{ hostvars.other.ansible_user_id | default('none') }}"}
    - command: echo {{ item }} {{ inventory_hostname }}
      delegate_to: "{{ item }}"
      loop: [other, target]
    - fetch: {src: /etc/hostname, dest: "{{ playbook_dir }}/brought"}
      delegate_to: other
    - copy: {src: "{{ made.dest | default('plain.txt') }}", dest: "{{ d }}/b"}
    - add_host: {name: another, groups: more}
    - command: id -un
      run_once: true
    - wait_for_connection: {timeout: 10}
      delegate_to: other
- name: own word
  as: [root, plain, login, direct]
  passes: [first]
  tasks:
    - tempfile: {suffix: .own}
      delegate_to: localhost
      become: false
      register: tmp
      no_log: true
    - copy: {content: "made here\n", dest: "{{ tmp.path }}"}
      delegate_to: localhost
      become: false
      no_log: true
    - copy: {src: "{{ tmp.path }}", dest: "{{ d }}/a"}
      no_log: true
    - find: {paths: "{{ playbook_dir }}/files/frag"}
      delegate_to: localhost
      become: false
      register: found
      no_log: true
    - copy: {src: "{{ item }}", dest: "{{ d }}/{{ item | basename }}"}
      loop: "{{ found.files | map(attribute='path') | sort }}"
    - stat: {path: "{{ playbook_dir }}/files/plain.txt"}
      delegate_to: localhost
      become: false
      register: st
      no_log: true
    - copy: {src: "{{ st.stat.path }}", dest: "{{ d }}/p"}
    - fetch: {src: "{{ d }}/a", dest: "{{ playbook_dir }}/brought"}
      register: got
    - debug: {msg: "{{ lookup('file', got.dest) }}"}
    - copy: {src: "{{ got.dest }}", dest: "{{ d }}/back"}
    - file: {path: "{{ tmp.path }}", state: absent}
      delegate_to: localhost
      become: false
      no_log: true
- name: variables of files
  as: [root, plain]
  passes: [check, first]
  tasks:
    - include_vars: {dir: vars/many, depth: 1, files_matching: "^[ab]", ignore_unknown_extensions: true}
    - include_vars: {dir: vars/many, ignore_files: [x.txt, a.yml], extensions: [yml, yaml, json]}
    - include_vars: {dir: vars/many, extensions: [txt], ignore_unknown_extensions: true, name: only}
    - include_vars: {dir: vars, depth: 1, file: one.yml}
    - include_vars: {dir: vars/many, nosuch: 1}
    - include_vars: {file: many/a.yml, name: whole, hash_behaviour: replace}
