- name: add_host
  passes: [check, first]
  tasks:
    - add_host: {hostname: n1, groupname: ga, v: 1}
    - add_host: {host: "n2:2222", group: "gb, gc,gb"}
    - add_host: {name: n1, groups: [ga]}
    - add_host: {name: n3, groups: {a: 1}}
    - add_host: {name: "{{ item }}", groups: looped}
      loop: [l1, l2]
    - add_host: free text
    - add_host: {name: n4, inventory_dir: /x, ansible_host: 127.0.0.9}
    - debug: {msg: "{{ groups.ga | default([]) }} {{ groups.gb | default([]) }} {{ groups.looped | default([]) }} {{ hostvars.n1.v | default('none') }}"}
- name: group_by
  passes: [check, first]
  tasks:
    - group_by: {key: "os {{ 'de b' }}"}
    - group_by: {key: child, parents: [p1, "p 2"]}
    - group_by: {key: child2, parents: p3}
    - group_by: {}
    - group_by: {key: "{{ item }}"}
      loop: [x1, x2]
    - group_by: {key: again, unknown: 1}
    - group_by: key=freeform
    - debug: {msg: "{{ group_names }}"}
- name: set_stats
  passes: [check, first]
  tasks:
    - set_stats: {data: {n: 1, d: {a: 1}, l: [1], s: x}}
    - set_stats: {data: {n: 2, d: {b: 2}, l: [2], s: y}, aggregate: true}
    - set_stats: {data: {n: 5}, aggregate: false, per_host: true}
    - set_stats: {data: {n: "text"}, per_host: "{{ true }}", aggregate: "yes"}
    - set_stats: {data: "{{ {'k': 1} }}"}
    - set_stats: {data: text}
    - set_stats: {data: {"bad key": 1}}
    - set_stats: {}
    - set_stats: {data: {a: 1}, unknown: 1}
- name: set_fact
  passes: [check, first]
  tasks:
    - set_fact: {a: 1, b: "{{ 1 + 1 }}", c: "yes", d2: [x], e: {f: g}}
    - set_fact: a=text b="two words"
    - set_fact: {"{{ 'dyn' }}": 1, cacheable: false}
    - set_fact: {cacheable: true}
    - set_fact: {"1a": 1}
    - set_fact: {x: "{{ nosuch }}"}
    - debug: {msg: "{{ a }} {{ b }} {{ c }} {{ dyn }}"}
- name: include_vars rest
  passes: [check, first]
  tasks:
    - include_vars: vars/one.yml
    - include_vars: {file: one.yml, hash_behaviour: replace}
    - include_vars: {file: one.yml, hash_behaviour: bad}
    - include_vars: {dir: vars/many, depth: 0, hash_behaviour: merge, name: merged}
    - include_vars: {dir: vars/many, depth: 2, extensions: "yml", ignore_unknown_extensions: true}
    - include_vars: {dir: vars/many, ignore_files: "^x", name: n}
    - include_vars: {dir: vars/many, files_matching: "(", name: n}
    - include_vars: {dir: vars/one.yml}
    - include_vars: {dir: vars/many, file: one.yml}
    - include_vars: {file: one.yml, depth: 1}
    - include_vars: {file: one.yml, unknown: 1}
    - include_vars: {file: ../files/plain.txt}
    - include_vars: {file: ../files/vaulted.txt}
    - include_vars: {dir: vars/many, depth: bad}
- name: assert and fail
  passes: [check, first]
  tasks:
    - assert: {that: "1 == 2"}
    - assert: {that: ["1 == 1", "2 == 3"], msg: [a, b]}
    - assert: {that: ["1 == 1"], success_msg: [ok, fine]}
    - assert: {that: ["1 == 1"], msg: 3}
    - assert: {that: ["1 == 1"], success_msg: {a: b}}
    - assert: {that: ["1 == 1"], success_msg: "{{ nosuch }}"}
    - assert: {that: ["1 == 2"], fail_msg: "{{ nosuch }}"}
    - assert: {that: ["1 == 2"], quiet: true}
    - assert: {that: ["1 == 1"], quiet: "yes"}
    - assert: {that: []}
    - assert: {}
    - assert: {that: ["nosuch == 1"]}
    - assert: {that: [true, false]}
    - assert: {that: "{{ 1 == 1 }}"}
    - fail: {msg: [a, b]}
    - fail: {msg: "{{ nosuch }}"}
    - fail: {unknown: 1}
- name: debug
  passes: [check, first]
  play: {vars: {v: {a: [1, 2]}, s: text, u: "{{ s }}!"}}
  tasks:
    - debug: {var: v}
    - debug: {var: v.a}
    - debug: {var: "v.a[0]"}
    - debug: {var: u}
    - debug: {var: "1 +"}
    - debug: {var: "nosuch.attr"}
    - debug: {var: v, msg: both}
    - debug: {var: v, verbosity: 1}
    - debug: {msg: x, verbosity: bad}
    - debug: {msg: x, unknown: 1}
    - debug: {var: "{{ 'v' }}"}
    - debug: msg="free form {{ s }}"
    - debug: {var: [v]}
    - debug: {msg: "multi\nline\n"}
- name: pause
  passes: [check, first]
  tasks:
    - pause: {seconds: 1}
    - pause: {seconds: 0, prompt: "a prompt", echo: false}
    - pause: {minutes: 0}
    - pause: {minutes: 1, seconds: 1}
    - pause: {seconds: 1, echo: maybe}
    - pause: {prompt: "without a terminal", echo: true}
    - pause:
    - pause: {seconds: 1.9}
    - pause: {seconds: 1, unknown: 1}
- name: argument specs
  passes: [check, first]
  tasks:
    - validate_argument_spec:
        argument_spec: {a: {type: str, choices: [x, y]}, b: {type: list, elements: int}, c: {type: dict, options: {d: {type: bool, required: true}}}}
        provided_arguments: {a: z, b: [1, q], c: {e: 1}}
        validate_args_context: {type: role, name: r, argument_spec_name: main, path: /p}
    - validate_argument_spec:
        argument_spec: {a: {type: str, aliases: [al]}, b: {type: int, default: 3}, c: {type: path}}
        provided_arguments: {al: v, c: "~/x"}
    - validate_argument_spec:
        argument_spec: {a: {type: str}, b: {type: str}}
        provided_arguments: {a: 1, unknown: 2}
    - validate_argument_spec:
        argument_spec: {o: {type: dict, options: {a: {}, b: {}, c: {}}, mutually_exclusive: [[a, b]], required_together: [[a, c]], required_one_of: [[b, c]], required_by: {a: c}, required_if: [[a, "1", [c]]]}}
        provided_arguments: {o: {a: "1", b: "2"}}
    - validate_argument_spec:
        argument_spec: {a: {type: float}, b: {type: bytes}, c: {type: json}, d3: {type: raw}, e: {type: jsonarg}}
        provided_arguments: {a: x, b: 1q, c: {a: 1}, d3: [1], e: "{"}
    - validate_argument_spec: {argument_spec: text}
    - validate_argument_spec: {argument_spec: {}, provided_arguments: text}
    - validate_argument_spec: {}
    - validate_argument_spec: {argument_spec: {a: {type: nosuchtype}}, provided_arguments: {a: 1}}
    - validate_argument_spec: {argument_spec: {a: {type: bool}}, provided_arguments: {a: "{{ 'yes' }}"}}
- name: async status
  passes: [first]
  tasks:
    - command: echo done
      async: 30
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
    - async_status: {jid: "j1.1"}
    - async_status: {}
    - async_status: {jid: x, mode: bad}
    - async_status: {jid: x, unknown: 1}
    - command: sleep 5
      async: 1
      poll: 1
- name: async everywhere
  passes: [check, first]
  tasks:
    - shell: echo x
      async: 20
      poll: 1
    - stat: {path: /etc}
      async: 20
      poll: 1
    - service: {name: sleeper, state: stopped}
      async: 20
      poll: 1
    - package: {name: tar}
      async: 60
      poll: 2
    - debug: {msg: x}
      async: 5
      poll: 1
    - assert: {that: ["1 == 1"]}
      async: 5
      poll: 1
    - raw: echo x
      async: 5
      poll: 1
    - pause: {seconds: 0}
      async: 5
      poll: 1
    - setup: {gather_subset: ["!all", "!min", "hostname"], filter: ansible_hostname}
      async: 20
      poll: 1
    - group_by: {key: x}
      async: 5
      poll: 1
    - wait_for_connection: {timeout: 5}
      async: 5
      poll: 1
    - validate_argument_spec: {argument_spec: {}}
      async: 5
      poll: 1
- name: timeouts
  passes: [first]
  tasks:
    - command: sleep 20
      timeout: 1
    - shell: sleep 20
      timeout: 1
    - raw: sleep 20
      timeout: 1
    - pause: {seconds: 20}
      timeout: 1
    - wait_for: {port: 1, timeout: 20}
      timeout: 1
    - command: "sleep {{ item }}"
      loop: [0, 20]
      timeout: 2
    - command: sleep 20
      timeout: 1
      register: tr
      until: tr is success
      retries: 1
      delay: 0
- name: raw
  passes: [check, first]
  tasks:
    - raw: echo out; exit 3
    - raw: echo $0 | sed 's,.*/,,'
      args: {executable: /bin/bash}
    - raw: echo x
      environment: {A: b}
    - raw: {_raw_params: echo y, unknown: 1}
    - raw: printf 'no newline'
    - raw: echo {{ nosuch }}
- name: backends
  passes: [check, first]
  tasks:
    - package: {name: tar, state: present, use: apt}
    - package: {name: tar, use: nosuch}
    - package: {name: tar, use: auto}
    - package: {name: tar}
      vars: {ansible_package_use: apt}
    - package: {name: tar}
      vars: {ansible_package_use: nosuch}
    - package: {}
    - package: {name: tar, unknown: 1}
    - dnf: {name: tar, use: auto}
    - dnf: {name: tar, use_backend: nosuch}
    - dnf: {name: tar, use: dnf, use_backend: dnf}
    - dnf: {name: tar, use: dnf4}
    - service: {name: sleeper, use: nosuch, state: started}
    - service: {name: sleeper, use: SYSTEMD, state: started, enabled: true, pattern: x, runlevel: 3, sleep: 1, arguments: a}
    - service: {name: sleeper, state: started, args: b}
    - service: {name: nosuchservice, state: started}
    - service: {name: sleeper, state: reloaded}
    - service: {name: sleeper, state: restarted}
    - service: {name: sleeper, state: stopped, enabled: false}
    - service: {name: sleeper}
    - service: {state: started}
    - service: {name: sleeper, use: service, state: started}
    - service: {name: sleeper, unknown: 1, state: started}
- name: facts
  passes: [check, first]
  tasks:
    - gather_facts: {gather_subset: ["!all", "!min", "hostname"], filter: [ansible_hostname]}
    - gather_facts: {parallel: true, gather_subset: ["!all", "!min", "hostname"], filter: [ansible_hostname]}
      vars: {ansible_facts_modules: [setup]}
    - gather_facts: {gather_subset: ["!all", "!min", "hostname"], filter: [ansible_hostname]}
      vars: {ansible_facts_modules: [setup, ping]}
    - gather_facts: {parallel: false}
      vars: {ansible_facts_modules: [ping, nosuchmodule]}
    - gather_facts: {parallel: true}
      vars: {ansible_facts_modules: [service_facts, nosuchmodule]}
      register: sf
      no_log: true
    - gather_facts: {unknown: 1}
    - gather_facts: {gather_timeout: 5, fact_path: /nonexistent, gather_subset: ["!all", "!min", "hostname"], filter: [ansible_hostname]}
- name: wait_for_connection
  passes: [check, first]
  tasks:
    - wait_for_connection: {connect_timeout: 5, sleep: 1, delay: 1, timeout: 20}
    - wait_for_connection: {timeout: bad}
    - wait_for_connection: {unknown: 1}
    - wait_for_connection:
- name: command rest
  passes: [check, first]
  prep: "touch there"
  tasks:
    - shell: {cmd: "rm there", chdir: "{{ d }}", removes: there}
    - shell: {cmd: "rm there", chdir: "{{ d }}", removes: there}
    - shell: {cmd: cat, stdin: line, stdin_add_newline: false}
    - shell: {cmd: "echo x", expand_argument_vars: true}
    - shell: {argv: [a]}
    - shell: {}
    - command: {_raw_params: echo raw}
    - command: {cmd: echo x, _uses_shell: true}
