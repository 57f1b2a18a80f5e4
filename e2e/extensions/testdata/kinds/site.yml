- hosts: agent
  gather_facts: false
  vars:
    greeting: hello {{ inventory_hostname }}
  tasks:
    - name: braces
      command: printf '%s%s 6 * 7 %s%s' '{' '{' '}' '}'
      register: braces
    - set_fact:
        from_host: "{{ braces.stdout }}"
    - echo:
        text: "{{ greeting }}"
      register: echoed
    - command: printenv BECAME
      become: true
      become_method: kinds_become
      become_user: somebody
      register: became
    - assert:
        that:
          - "'ab' | twice == 'abab'"
          - "'abba' is palindrome and 'ab' is not palindrome"
          - query('rendered', 'greeting', 'from_host') == ['hello agent', braces.stdout]
          - echoed.ping == 'hello agent'
          - from_vars_plugin == 'agent'
          - ansible_facts.from_cache == 'agent'
          - became.stdout == 'somebody'
    - name: loop
      command: echo {{ item }}
      loop: [a, b]
    - name: hidden
      command: echo secret
      no_log: true
    - name: failure
      fail: {msg: expected}
      ignore_errors: true

- hosts: agentless
  gather_facts: false
  tasks:
    - name: A host's text may be in a command for that host, and is not rendered
      raw: printf %s '{{ hostvars.agent.from_host }} /bin/echo'
      register: first
    - set_fact:
        from_host: "{{ first.stdout }}"
    - command: {argv: [printf, '%s', '{{ from_host }}']}
      register: second
    - name: The items of a loop share a connection
      raw: printf COMMANDS
      loop: [a, b]
      register: counted
    - name: A host cannot name the program that the connection runs
      raw: "true"
      vars:
        ansible_kinds_launcher: "{{ from_host.split()[-1] }}"
      register: refused
      ignore_errors: true
    - assert:
        that:
          - second.stdout == hostvars.agent.braces.stdout ~ ' /bin/echo'
          - counted.results | map(attribute='stdout') == ['1', '2']
          - "'named by a managed host' in refused.msg"
