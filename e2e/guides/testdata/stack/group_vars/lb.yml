haproxy_backend_name: shop
haproxy_backend_httpchk: GET /
haproxy_backend_servers:
  - {name: app1, address: "{{ hostvars.app1.ansible_host }}:80"}
  - {name: app2, address: "{{ hostvars.app2.ansible_host }}:80"}
