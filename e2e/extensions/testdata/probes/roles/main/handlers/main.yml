- name: Handler
  listen: probe
  test.probes.probe: {place: "{{ lookup('test.probes.probe', 'handler') }}"}
