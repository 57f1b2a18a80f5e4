# Each host's plugin raises the exception that the host is named after.
- hosts: all
  gather_facts: false
  vars:
    ansible_connection: local
    name_of_exception: "{{ inventory_hostname }}"
  tasks:
    - name: Action
      test.probes.probe: {raises: "{{ name_of_exception }}"}
      tags: [action]
    - name: Lookup
      debug: {msg: "{{ lookup('test.probes.probe', raises=name_of_exception) }}"}
      tags: [lookup]
    - name: Lookup in a loop
      debug:
      loop: "{{ query('test.probes.probe', raises=name_of_exception) }}"
      tags: [loop]
    - name: Lookup with a default
      debug: {msg: "{{ lookup('test.probes.probe', raises=name_of_exception) | default('defaulted') }}"}
      tags: [default]
    - name: Lookup whose errors are ignored
      debug: {msg: "{{ lookup('test.probes.probe', raises=name_of_exception, errors='ignore') }}"}
      tags: [ignore]
    - name: Next
      debug: {msg: reached}
      tags: [always]
