- name: ping and misc
  tasks:
    - ping:
    - ping: {data: pong}
    - ping: {data: crash}
    - ping: {bad: x}
    - wait_for: {path: /etc/debian_version}
    - wait_for: {port: 8099, timeout: 3}
    - wait_for: {port: 8098, timeout: 1}
    - wait_for: {port: 8098, timeout: 1, msg: custom}
    - wait_for: {port: 8098, state: absent, timeout: 1}
    - wait_for: {path: /none, state: absent}
    - wait_for: {path: /etc/passwd, search_regex: "^ro(ot):"}
    - wait_for: {timeout: 1}
    - wait_for: {path: /x, port: 1}
    - getent: {database: passwd, key: root}
    - getent: {database: passwd, key: nosuch}
    - getent: {database: passwd, key: nosuch, fail_key: false}
    - getent: {database: group, key: shared, split: ":"}
    - getent: {database: nonsense}
    - hostname: {name: h1}
    - hostname: {name: newname, use: systemd}
    - hostname: {name: h1}
    - wait_for_connection: {timeout: 5, delay: 0}
    - debconf: {name: tzdata}
    - debconf: {name: voltest, question: voltest/q, vtype: string, value: hello}
    - dpkg_selections: {name: git, selection: hold}
    - dpkg_selections: {name: git, selection: install}
    - known_hosts: {name: example.org, key: "example.org ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl", path: "{{ d }}/kh"}
    - known_hosts: {name: example.org, path: "{{ d }}/kh", state: absent}
- name: async
  passes: [first]
  tasks:
    - command: echo async
      async: 20
      poll: 1
    - command: sh -c 'exit 3'
      async: 20
      poll: 1
    - command: sleep 1
      async: 20
      poll: 0
      register: job
    - wait_for: {timeout: 4}
    - async_status: {jid: "{{ job.ansible_job_id }}"}
      register: st
      until: st.finished
      retries: 10
      delay: 1
    - async_status: {jid: "{{ job.ansible_job_id }}", mode: cleanup}
    - async_status: {jid: "999.999"}
    - command: sleep 30
      async: 2
      poll: 8
    - copy: {content: x, dest: "{{ d }}/a"}
      async: 5
