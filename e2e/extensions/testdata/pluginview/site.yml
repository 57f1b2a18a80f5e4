# Every assertion holds in ansible-core 2.19.
- hosts: all
  gather_facts: false
  vars:
    word: one
    phrase: "{{ word }} two"
    nested: "{{ word | same }}"
    unsafe: !unsafe "1 == 1"
    conditions: [word == 'one', 1 == 2]
    partly: {good: {a: "{{ word }}"}, bad: "{{ nope }}", never: "{{ lookup('pipe', 'exit 1') }}"}
    hostvars_seen: [true, true, [a, b], 2, true, true, false, true, of b, 1, true, true, true, [of a, of b], 27]
  tasks:
    - command: echo {{ '{{' }} 6 * 7 }}
      register: sent
    - name: context filters and tests
      assert:
        quiet: true
        that:
          - "'phrase' | variable == 'one two'"
          - "'nested' | variable == 'one'"
          - "'nope' | variable == 'unset'"
          - "'phrase' | ways == ['one two', 'one two', 'one two', 'one two', true, true]"
          - "'yes' | call('bool')"
          - "'word' | call('variable') == 'one'"
          - "['word'] | map('variable') == ['one']"
          - "'x' | environment == 'X'"
          - not 1 | evaluation
          - "'web' is my_group and 'db' is not my_group"
          - local == 5
          - ('partly' | variable).good.a == 'one'
      vars: {local: "{% set five = 5 %}{{ 'five' | variable }}"}
    - name: hostvars and lazy containers
      assert:
        quiet: true
        that:
          - hostvars | hosts == hostvars_seen
          - 1 | context_hosts == hostvars_seen
          - hostvars.b | pick('label') == 'of b'
          - (hostvars | pick('b')).label == 'of b'
          - "partly | only('good') == {'good': {'a': 'one'}}"
          - (partly | same).good.a == 'one'
          - partly | pick('bad') is undefined
          - lookup('probe', 'raw', 'phrase')
          - lookup('probe', 'render', 'phrase') == 'one two'
          - lookup('probe', 'render', 'token') == 'hush'
          - lookup('probe', 'other', 'label') == 'of b'
          - lookup('probe', 'render', 'sent').stdout | length == 11
    - name: keys have tags
      assert:
        quiet: true
        that:
          - written | key_tags == ['trusted', 'plain']
          - written.a | key_tags == ['trusted']
          - written | same | key_tags == ['trusted', 'plain']
          - "written | combine({'c': 1}) | key_tags == ['trusted', 'plain', 'plain']"
          - written | list | tags == ['trusted', 'plain']
          - written | dict2items | map(attribute='key') | tags == ['trusted', 'plain']
          - marked | key_tags == ['plain']
          - "{'a': 1} | key_tags == ['plain']"
          - sent | key_tags | unique == ['plain']
      vars:
        written: {a: {b: "{{ word }}"}, 1: x}
        marked: !unsafe {a: 1}
    - name: the module loader does not know a role's library before the role is included
      assert: {quiet: true, that: not 'of_role' | module_exists}
    - name: the module loader knows --module-path
      assert: {quiet: true, that: "'of_option' | module_exists"}
    - set_fact: {late_role: modules}
    - include_role: {name: "{{ late_role }}"}
    - name: the module loader knows a role's library
      assert: {quiet: true, that: "'of_role' | module_exists and not 'nope' | module_exists"}
    - name: tags
      assert:
        quiet: true
        that:
          - "[word, token, [token], phrase, unsafe, sent.stdout, 'x'] | tags == ['trusted', 'vault', ['vault'], 'plain', 'plain', 'plain', 'plain']"
          - "[word, token] | same | tags == ['trusted', 'vault']"
          - hostvars.b.token | tags == 'vault'
          - token | same is vault_encrypted
          - conditions | select | list | tags == ['trusted', 'trusted']
          - lookup('probe', 'tags', [word, token, sent.stdout]) == [[true, false], [false, true], [false, false]]
          - sent.stdout | same | length == 11
    - probe:
        conditions: [word == 'one', "{{ conditions[1] }}"]
        values: ["{{ word }}", "{{ token }}", "{{ sent.stdout }}", "{{ unsafe }}"]
      register: literal
    - probe: {conditions: "{{ item }}"}
      loop: ["{{ conditions }}", "{{ conditions | reverse | list }}"]
      register: looped
    - probe: {conditions: ["{{ sent.stdout }}"]}
      register: refused
      ignore_errors: true
    - name: actions
      assert:
        quiet: true
        that:
          - literal.holds == [true, false]
          - literal.tags == [[true, false], [false, true], [false, false], [false, false]]
          - literal.back | tags == ['trusted', 'vault', 'plain', 'plain']
          - "[literal.label, literal.unrendered, literal.edited] == ['of b', 'one two', 'changed two']"
          - looped.results | map(attribute='holds') == [[true, false], [false, true]]
          - looped.results | map(attribute='calls') == [1, 2]
          - "'untrusted' in refused.msg"
    - &state
      name: state lasts for the items of one task on one host
      assert:
        quiet: true
        that: "[0 | tally, 0 | opaque, lookup('probe', 'calls', '')] == [[item, item, item, item], item, item]"
      loop: [1, 2]
    - *state
    - &tally
      name: also where the worker is reused
      assert: {quiet: true, that: "0 | tally == [item, item, item, item]"}
      loop: [1, 2]
    - *tally
    - &process
      name: and so does the state of the process
      assert: {quiet: true, that: "0 | process == item"}
      loop: [[null, false, false, false], [set, true, true, true]]
    - *process
    - {name: callbacks, debug: msg=started}
    - name: variables that a callback set
      assert:
        quiet: true
        that:
          - of_play[0] == 'one' and of_play[1] | length == 10
          - "[of_group, of_run, included, ansible_facts.gathered] == [1, 2, 3, 4]"
          - of_host == inventory_hostname and hostvars.b.of_host == 'b'
          - task_keys == ['name', 'debug']
    - {debug: , loop: [], run_once: true, register: nothing}
    - name: run_once registers an empty loop on every host
      assert: {quiet: true, that: "nothing.results == []"}
