- hosts: postgres_cluster
  become: true
  collections: [vitabaks.autobase]
  vars:
    minimal_ansible_version: 2.16.0
  roles: [authorized_keys, pre_checks, hostname, resolv_conf, etc_hosts, sudo, pam_limits, locales, timezone, ssh_keys, copy, cron, pgpass]
  tasks:
    - ansible.builtin.include_role: {name: vitabaks.autobase.tls_certificate}
      vars: {tls_group_name: postgres_cluster, tls_cert_regenerate: false}
    - ansible.builtin.include_role: {name: vitabaks.autobase.tls_certificate, tasks_from: copy}
    - name: Start the mock of Patroni
      ansible.builtin.systemd: {name: patroni, state: started}
    - ansible.builtin.include_role: {name: vitabaks.autobase.patroni, tasks_from: config}
