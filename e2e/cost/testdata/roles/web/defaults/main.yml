web_workers: "{{ 2 * 2 }}"
web_sites: []
web_upstreams:
  - {name: app, servers: [one.example, two.example]}
web_from_source: false
