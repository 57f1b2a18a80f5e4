# Plugins return values of the wrong type.
- hosts: localhost
  gather_facts: false
  ignore_errors: true
  tasks:
    - debug: {msg: "{{ lookup('test.probes.probe', returns=item) }}"}
      loop: &values [null, text, 1, [a], {a: b}, {}]
    - debug: {msg: "{{ query('test.probes.probe', returns=item) }}"}
      loop: *values
    - test.probes.probe: {returns: {}}
    - test.probes.probe: {returns: {failed: true}}
    - test.probes.probe: {returns: {rc: 1}}
    - test.probes.probe: {returns: {skipped: true}}
    - test.probes.probe: {returns: null}
    - test.probes.probe: {returns: text}
    - test.probes.probe: {returns: [a]}
    - test.probes.probe: {returns: {unreachable: true}}
