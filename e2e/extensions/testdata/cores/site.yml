# Every way a Python module runs, for each version of ansible-core that may be the source of modules (make check NAME=cores).
- hosts: all
  gather_facts: true
  vars:
    file: "{{ scratch }}/file"
  tasks:
    - ping:
    - command: echo hi
      register: said
    - copy: {content: "x\n", dest: "{{ file }}", mode: "0644"}
      diff: true
      register: copied
    - stat: {path: "{{ file }}"}
      register: found
    - lineinfile: {path: "{{ file }}", line: "y{{ found.stat.size }}"}
      check_mode: true
      register: checked
    - lineinfile: {path: "{{ file }}", line: "y{{ found.stat.size }}"}
      register: added
    - slurp: {src: "{{ file }}"}
      register: read
    - file: {path: "{{ file }}", state: absent}
    - command: sleep 0.1
      async: 20
      poll: 1
      register: later
    - getent: {database: passwd, key: root}
    - setup: {gather_subset: ['!all']}
    - wait_for: {path: /etc/passwd}
    - command: /bin/false
      register: ended
      ignore_errors: true
    - ping: {data: crash}
      register: crashed
      ignore_errors: true
    - ping: {nonsense: 1}
      register: unsupported
      ignore_errors: true
    - echo: {word: of the project}
      register: own
    - assert:
        that:
          - said.stdout == 'hi'
          - copied is changed
          - found.stat.size == 2
          - checked is changed and added is changed
          - (read.content | b64decode) == 'x\ny2\n'
          - later.rc == 0 and later.finished
          - getent_passwd.root[1] == '0'
          - ansible_facts.python.version.major == 3
          - ended is failed and ended.rc == 1
          - crashed is failed and ('boom' in crashed.msg or 'boom' in crashed.module_stderr)
          - "'During handling' not in crashed.module_stderr | default('')"
          - unsupported is failed and unsupported.msg.startswith('Unsupported parameters for (ping) module')
          - own.word == 'of the project'
