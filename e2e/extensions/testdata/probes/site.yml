- name: Probe
  hosts: targets
  gather_facts: false
  tags: [of_play]
  environment: {OF_PLAY: play}
  vars: {of_play: play, user: nobody, word: rendered}
  vars_files: [vars.yml]
  module_defaults:
    test.probes.probe: {by_default: "{{ word }}"}
  roles:
    - role: main
      parameter: given
      tags: [of_role]
  tasks:
    - set_fact: {of_fact: fact}
      register: registered
    - include_vars: more.yml
    - include_role:
        name: included
        public: true
        apply: {tags: [applied]}
    - tags: [of_block]
      become: true
      become_user: "{{ user }}"
      become_flags: -H -S
      check_mode: true
      diff: true
      environment: {OF_BLOCK: "{{ word }}"}
      vars: {of_block: block}
      when: of_play is defined
      block:
        - name: In a block, {{ word }}
          test.probes.probe: {place: "{{ lookup('test.probes.probe', 'block') }}"}
          tags: of_task
          timeout: 300
    - test.probes.probe: {place: "{{ lookup('test.probes.probe', 'delegated ' ~ item) }}"}
      delegate_to: "{{ item }}"
      loop: "{{ groups.targets | sort }}"
      when: inventory_hostname == 'near'
    - test.probes.probe: {place: hidden}
      no_log: true
      run_once: true
    - fail: {msg: as planned}
      ignore_errors: true
      run_once: true
    - fail:
      tags: [unwanted]
