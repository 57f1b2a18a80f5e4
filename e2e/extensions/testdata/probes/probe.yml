plugin: test.probes.probe
