# The mapping form of register, and the variable _task.
- hosts: h1
  gather_facts: false
  ignore_errors: true
  tasks:
    - {debug: {}, register: {r0: "[b, c, d]", a: _task.result.msg, b: a ~ 1, c: 5, d: null}}
    - {debug: {}, register: {r1: nope}}
    - {fail: {}, register: {r2: 1/0, b: 1}}
    - {debug: {}, register: {r3: omit}}
    - {debug: {}, register: {r4: _task.loop_result}}
    - {debug: {}, register: {r5: _task.nope}}
    - {debug: {}, register: {r6: "_task['result']"}, loop: [1, 2]}
    - {debug: {}, register: {r7: _task.result.stdout}, when: false}
    - {debug: {}, register: {r8: _task.result.nope}, loop: [1]}
    - {debug: {}, register: {r9: nope}, failed_when: false}
    - {debug: {}, when: _task.result, register: r10}
    - {debug: {msg: "{{ _task.loop_result }}"}, loop: [1, 2], register: r11}
    - {debug: {msg: "{{ _task.polymorphic_result | default('none') }}"}, vars: {_task: 1}, register: r12}
    - {debug: {msg: "{{ _task }}"}, loop: [1], loop_control: {loop_var: _task}}
    - {add_host: {name: z}, register: {r14: _task.result.changed}}
    - {debug: {msg: "{{ item }}"}, loop: [1, 2, 3], loop_control: {break_when: n == 2}, register: {n: _task.loop_result.results | length, r15: "[item, _task.polymorphic_result]"}}
    - {debug: {}, until: n == 2, delay: 0, register: {n: _task.result.attempts, r16: n}}
    - {debug: {}, loop: [1, 2, 3], when: "_task.result | default({}) is skipped", register: r17}
    - {debug: {}, loop: [1, 2], changed_when: _task.loop_result.results | length == 2, register: r18}
    - debug:
        msg: "r{{ item }} {{ lookup('vars', 'r' ~ item) | default('undefined') | to_json | replace('\"', '') }}"
      loop: "{{ range(19) | list }}"
