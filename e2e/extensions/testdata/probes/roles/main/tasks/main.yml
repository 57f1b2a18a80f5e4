- test.probes.probe: {place: "{{ lookup('test.probes.probe', 'role') }}"}
  notify: probe
