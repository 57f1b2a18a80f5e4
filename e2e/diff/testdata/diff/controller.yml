- name: include_vars
  passes: [first]
  tasks:
    - include_vars: one.yml
    - include_vars: {file: one.yml, name: scoped}
    - include_vars: {dir: vars/many}
    - include_vars: {dir: vars/many, depth: 1, name: m}
    - include_vars: {dir: vars/many, extensions: [json], ignore_unknown_extensions: true}
    - include_vars: {dir: vars/many, files_matching: "^a", ignore_unknown_extensions: true}
    - include_vars: {dir: vars/many, ignore_files: ["x.txt"]}
    - include_vars: nosuch.yml
    - include_vars: bad.yml
    - include_vars: {dir: nosuchdir}
    - include_vars: {}
    - include_vars: {file: one.yml, hash_behaviour: merge}
    - debug: {var: v_b}
    - debug: {var: m3}
- name: flow
  passes: [check, first]
  tasks:
    - debug: {msg: "{{ d }}"}
    - debug: {var: nosuch}
    - debug: {msg: "{{ nosuch }}"}
    - debug: {msg: [1, "a", {b: null}]}
    - debug: {msg: x, verbosity: 3}
    - debug:
    - assert: {that: ["1 == 1"]}
    - assert: {that: ["1 == 2", "nosuch"], fail_msg: "no {{ d }}"}
    - assert: {that: ["d is defined"], success_msg: fine, quiet: true}
    - fail: {msg: failing}
    - fail:
    - set_fact: {a_fact: "{{ d }}", cacheable: true}
    - set_fact: {"bad name": 1}
    - set_fact: {}
    - set_stats: {data: {s: 1}}
    - group_by: {key: "k_{{ 1 + 1 }}", parents: p}
    - add_host: {name: newhost, groups: [g1, g2], var1: v}
    - add_host: {groups: x}
    - add_host: name=kv groups=a,b x=1
    - debug: {msg: "{{ groups | dict2items | selectattr('key', 'ne', 'ungrouped') | list }} {{ hostvars.newhost.var1 }}"}
    - pause: {seconds: 0}
    - pause: {seconds: bad}
    - validate_argument_spec: {argument_spec: {a: {type: int, required: true}}, provided_arguments: {a: x}}
    - validate_argument_spec: {argument_spec: {a: {type: int, required: true}}, provided_arguments: {a: "3"}}
    - validate_argument_spec: {argument_spec: {a: {type: int, required: true}}}
    - include_tasks: tasks_inc.yml
      vars: {iv: 5}
    - meta: noop
- name: delegate
  passes: [check, first]
  tasks:
    - copy: {content: x, dest: "{{ d }}/a"}
      delegate_to: other
    - command: hostname
      delegate_to: other
    - command: echo local
      delegate_to: localhost
      become: false
    - setup: {gather_subset: ["!all", "!min", "hostname"], filter: [ansible_hostname]}
      delegate_to: other
      delegate_facts: true
    - debug: {msg: "{{ hostvars['other'].ansible_facts.hostname | default('none') }}"}
    - command: echo once
      run_once: true
    - command: id -un
      delegate_to: nowhere_to_be_found
      when: false
- name: loops and until
  passes: [check, first]
  tasks:
    - command: "test {{ item }} = b"
      loop: [a, b, c]
      loop_control: {label: "L{{ item }}", index_var: i, extended: true}
    - command: "false"
      register: r
      until: r is success
      retries: 2
      delay: 0
    - command: "true"
      register: r
      until: r is success
      retries: 2
      delay: 0
    - command: echo {{ item.key }}
      with_dict: {a: 1, b: 2}
    - command: echo {{ item.0 }} {{ item.1 }}
      with_together: [[1, 2], [a, b]]
    - command: echo {{ item }}
      loop: []
    - command: echo {{ item }}
      loop: "{{ nosuch }}"
    - command: echo {{ item }}
      loop: notalist
    - file: {path: "{{ d }}/{{ item }}", state: touch}
      loop: [a, b]
      loop_control: {break_when: "item == 'a'"}
    - command: echo {{ item }}
      loop: [s1, s2]
      when: item == 's2'
    - command: echo {{ item }}
      loop: [s1, s2]
      no_log: true
    - command: echo x
      when: nosuch.attr
    - command: echo x
      when: "'a' in 'abc'"
      tags: [t1]
- name: blocks
  passes: [check, first]
  tasks:
    - block:
        - command: "false"
          register: b1
          check_mode: false
        - debug: {msg: not reached}
      rescue:
        - debug: {msg: "{{ ansible_failed_task.name }} {{ ansible_failed_result.rc | default('none') }}"}
      always:
        - debug: {msg: always}
- name: environment
  passes: [first]
  play: {environment: {PLAYENV: p}}
  tasks:
    - shell: echo $PLAYENV $TASKENV
      environment: {TASKENV: t}
    - script: script.sh
      environment: {VAR: fromtask}
    - raw: echo $PLAYENV
    - setup: {gather_subset: ["!all", "env"], filter: [ansible_env]}
      register: e
    - debug: {msg: "{{ ansible_facts.env.PLAYENV }}"}
