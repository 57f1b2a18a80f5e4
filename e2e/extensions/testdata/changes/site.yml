# Every assertion holds in ansible-core 2.19.
- hosts: all
  gather_facts: false
  vars:
    v: [1]
    d: {k: &one [1], twin: *one}
    rows: [[1], [2]]
    words: [[a]]
    alias: "{{ v }}"
    lazy: {k: "{{ v }}", plain: [a], bad: "{{ nope }}"}
    large: "{{ range(200) | list }}"
  tasks:
    - set_fact: {sent: [1], cacheable: true}
    - command: echo {{ '{{' }}1}}
      register: sent
    - name: the rest of the template sees a change
      assert: {quiet: true, that: "item[0] == item[1]"}
      loop:
        - ["{% set l = [1] %}{{ l | push }} {{ l }}", "2 [1]"]
        - ["{% set l = [1] + [2] %}{{ l | push }} {{ l }}", "3 [1, 2]"]
        - ["{% set l = {'k': [1]} %}{{ l | push_at('k') }} {{ l }}", "2 {'k': [1]}"]
        - ["{% set l = [1] %}{{ lookup('push', l) }} {{ l }}", "done [1]"]
        - ["{{ v | push }} {{ v }}", "2 [1, 9]"]
        - ["{{ v }} {{ v | push }}", "[1, 9] 2"]
        - ["{% set l = v %}{{ l | push }} {{ l }} {{ v }}", "2 [1, 9] [1, 9]"]
        - ["{% with l = v + [2] %}{{ l | push }} {{ l }} {{ v }}{% endwith %}", "3 [1, 2, 9] [1]"]
        - ["{% set l = [1] | list %}{{ l | push }} {{ l }}", "2 [1, 9]"]
        - ["{% set l = {'k': v} %}{{ l | push_at('k') }} {{ l }} {{ v }}", "2 {'k': [1, 9]} [1, 9]"]
        - ["{% set l = lookup('vars', 'v') %}{{ l | push }} {{ l }} {{ v }}", "2 [1, 9] [1]"]
        - ["{% set n = namespace(l=[1]) %}{{ n.l | push }} {{ n.l }}", "2 [1, 9]"]
        - ["{% macro m(l) %}{{ l | push }} {{ l }}{% endmacro %}{{ m([1]) }}", "2 [1, 9]"]
        - ["{% for i in [1, 2] %}{{ v | push(i) }} {% endfor %}{{ v }}", "2 3 [1, 1, 2]"]
        - ["{{ v.append(2) }}{{ v | push }} {{ v.append(3) }}{{ v }}", "3 [1, 2, 9, 3]"]
        - ["{{ d.k | push }} {{ d }}", "2 {'k': [1, 9], 'twin': [1]}"]
        - ["{{ d | push_at('k') }} {{ d }}", "2 {'k': [1, 9], 'twin': [1]}"]
        - ["{{ d | take('k') }} {{ d | put(1, true) }} {{ d }}", "[1] 2 {'twin': [1], 1: True}"]
        - ["{% set first = rows[0] %}{{ rows | turn }} {{ first | push }} {{ rows }}", "2 2 [[2], [1, 9]]"]
        - ["{{ v | push }} {{ alias }}", "2 [1]"]
        - ["{{ alias | push }} {{ alias }} {{ v }}", "2 [1, 9] [1]"]
        - ["{{ lazy | push_at('k') }} {{ lazy.k }} {{ v }}", "2 [1, 9] [1]"]
        - ["{{ lazy.k | push }} {{ lazy.k }} {{ v }}", "2 [1, 9] [1]"]
        - ["{{ lazy | push_at('plain') }} {{ lazy.plain }}", "2 ['a', 9]"]
        - ["{{ lazy | put('new', 1) }} {{ lazy | read('k') }} {{ lazy.new }} {{ lazy.k }} {{ lazy.bad is defined }}", "4 3 1 [1] False"]
        - ["{{ vars.v | push }} {{ vars.v }} {{ v }}", "2 [1, 9] [1]"]
        - ["{{ hostvars.a.group_names | push }} {{ hostvars.a.group_names }}", "2 ['ungrouped']"]
        - ["{{ ansible_facts.sent | push }} {{ ansible_facts.sent }}", "2 [1, 9]"]
        - ["{{ 3 | into(to=v) }} {{ v }}", "2 [1, 3]"]
        - ["{{ v is grown }} {{ v }}", "True [1, 9]"]
        - ["{{ rows | map('push') | list }} {{ rows }}", "[2, 2] [[1, 9], [2, 9]]"]
        - ["{{ words | map('push') | list }} {{ words }}", "[2] [['a', 9]]"]
        - ["{{ words | select('grown') | length }} {{ words }}", "1 [['a', 9]]"]
        - ["{{ lookup('push', v, to=d.k) }} {{ v }} {{ d.k }}", "done [1, 9] [1, 9]"]
        - ["{{ query('push', lazy.k, errors='warn') }} {{ lazy.k }}", "['done'] [1, 9]"]
        - ["{% set l = ['A' | lower] | list %}{{ l | push(sent.stdout) }} {{ l | join(' ') | replace('{', '<') }}", "2 a <<1}}"]
        - ["{{ large | take(0) }} {{ large | take(0) }} {{ large | length }}", "0 1 198"]
        - ["{{ lookup('template', 'outer.j2') }}", "2 [1, 9] [1, 9]"]
    - name: other templates, items and tasks do not
      assert: {quiet: true, that: ["[v | push, v] == [2, [1, 9]]", "v == [1]", "[item | push, item] == [2, [0, 9]]", "item == [0]"]}
      loop: [[0], [0]]
