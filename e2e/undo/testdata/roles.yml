# The roles of TestPublicRolesAreUndone. publicRole in roles_test.go describes the keys.
- name: bertvv.vsftpd
  version: v2.1.0
  later: {vsftpd_local_umask: "027"}
  services: [vsftpd]
  works: ask 21 '' | grep ^220
- name: geerlingguy.apache
  version: 4.2.1
  later: {apache_options: -Indexes}
  services: [apache2]
  works: get 80 | grep ' 200 '
- name: geerlingguy.exim
  version: 2.0.1
  vars: {exim_primary_hostname: false, exim_dc_eximconfig_configtype: local}
  later: {exim_dc_localdelivery: maildir_home}
  services: [exim4]
  works: ask 25 '' | grep ^220
- name: geerlingguy.firewall
  version: 2.8.0
  later: {firewall_allowed_tcp_ports: ["22", "8080"]}
  services: [firewall]
- name: geerlingguy.git
  version: 3.0.1
  later: {git_packages: [git, tig]}
  works: git --version
- name: geerlingguy.haproxy
  version: 1.3.3
  later: {haproxy_client_timeout: 30000}
  services: [haproxy]
  works: get 80 | grep HTTP
- name: geerlingguy.htpasswd
  version: 2.2.0
  vars:
    htpasswd_credentials: [&ann {path: /etc/shop.htpasswd, name: ann, password: first-example, owner: root, group: root}]
  later:
    htpasswd_credentials: [*ann, {path: /etc/shop.htpasswd, name: bob, password: second-example, owner: root, group: root}]
  works: htpasswd -vb /etc/shop.htpasswd ann first-example
- name: geerlingguy.memcached
  version: 2.2.0
  later: {memcached_memory_limit: 128}
  services: [memcached]
  works: ask 11211 'version\r\n' | grep VERSION
  store: ask 11211 'set row 0 0 9\r\nrow-1f3a9\r\n' | grep STORED
  load: ask 11211 'get row\r\n'
- name: geerlingguy.mysql
  version: 6.5.0
  vars: {mysql_bind_address: 127.0.0.1, mysql_innodb_log_file_size: 8M}
  later: {mysql_max_connections: "200"}
  services: [mariadb]
  works: mariadb -e 'select 1'
  store: mariadb -e "create database shop; create table shop.t as select 'row-1f3a9' as v"
  load: mariadb -e 'select v from shop.t'
  data: /var/lib/mysql
- name: geerlingguy.nginx
  version: 3.3.1
  later: {nginx_keepalive_timeout: "30"}
  services: [nginx]
  works: get 80 | grep ' 200 '
- name: geerlingguy.php
  version: 6.2.1
  vars: {php_packages: [php8.4-cli, php8.4-fpm], php_enable_webserver: false, php_enable_php_fpm: true, php_install_recommends: false}
  later: {php_memory_limit: 128M}
  services: [php8.4-fpm]
  works: ss -Hltn sport 9000 | grep .
- name: geerlingguy.postfix
  version: 2.1.0
  later: {postfix_inet_protocols: ipv4}
  services: [postfix]
  works: ask 25 '' | grep ^220
- name: geerlingguy.postgresql
  version: 4.3.0
  later:
    postgresql_global_config_options:
      - {option: unix_socket_directories, value: /var/run/postgresql}
      - {option: log_directory, value: log}
      - {option: max_connections, value: "50"}
  services: [postgresql@17-main]
  works: runuser -u postgres -- psql -c 'select 1'
  store: runuser -u postgres -- psql -c "create table t as select 'row-1f3a9'::text as v"
  load: runuser -u postgres -- psql -c 'select v from t'
  data: /var/lib/postgresql
- name: geerlingguy.redis
  version: 2.1.0
  later: {redis_timeout: 60}
  services: [redis-server]
  works: redis-cli ping | grep PONG
  store: redis-cli set row row-1f3a9
  load: redis-cli get row
  data: /var/lib/redis
- name: geerlingguy.security
  version: 3.1.0
  later: {security_ssh_x11_forwarding: "yes"}
  services: [ssh, fail2ban]
- name: geerlingguy.ssh-chroot-jail
  version: 2.1.2
  vars:
    ssh_chroot_bins: [/bin/sh, /bin/ls]
    ssh_chroot_jail_users: [&guest {name: guest, home: /home/guest, shell: /bin/sh}]
  later:
    ssh_chroot_jail_users: [*guest, {name: visitor, home: /home/visitor, shell: /bin/sh}]
  services: [ssh]
- name: nickhammond.logrotate
  version: v0.0.5
  vars:
    logrotate_scripts: [{name: shop, path: /var/log/shop.log, options: [weekly, missingok]}]
  later:
    logrotate_scripts: [{name: shop, path: /var/log/shop.log, options: [daily, missingok]}]
  works: logrotate --debug /etc/logrotate.d/shop
- name: oefenweb.dnsmasq
  version: v2.2.34
  vars: {dnsmasq_dnsmasq_conf: [no-resolv]}
  later: {dnsmasq_dnsmasq_conf: [no-resolv, cache-size=500]}
  services: [dnsmasq]
  works: ss -Hlun sport 53 | grep .
- name: oefenweb.fail2ban
  version: v4.0.12
  vars: {fail2ban_backend: systemd}
  later: {fail2ban_maxretry: 5}
  services: [fail2ban]
  works: fail2ban-client ping
- name: oefenweb.locales
  version: v1.0.60
  vars: {locales_present: [en_US.UTF-8]}
  later: {locales_default: {lang: C.UTF-8}}
  works: locale -a | grep en_US
- name: oefenweb.supervisor
  version: v4.0.3
  vars:
    supervisor_programs_present: {worker: {command: sleep 9000, directory: /tmp, autostart: true}}
  later:
    supervisor_programs_present: {worker: {command: sleep 8000, directory: /tmp, autostart: true}}
  services: [supervisor]
  works: supervisorctl status | grep RUNNING
- name: oefenweb.timezone
  version: v1.0.56
  vars: {timezone_zone: Europe/Berlin}
  later: {timezone_zone: Asia/Tokyo}
- name: oefenweb.ufw
  version: v4.1.18
  vars:
    ufw_etc_default_ipt_modules: []
    ufw_rules: [&ssh {rule: allow, to_port: 22, protocol: tcp}]
  later:
    ufw_rules: [*ssh, {rule: allow, to_port: 8080, protocol: tcp}]
  works: "ufw status | grep 'Status: active'"
- name: robertdebock.cron
  version: 2.8.0
  vars:
    cron_jobs: [{name: report, minute: "5", hour: "23", job: ls /, user: root}]
  later:
    cron_jobs: [{name: report, minute: "35", hour: "23", job: ls /, user: root}]
  services: [cron]
- name: robertdebock.logrotate
  version: 2.16.0
  later: {logrotate_keep: 7}
  works: logrotate --debug /etc/logrotate.conf
- name: robertdebock.rsyslog
  version: 5.5.0
  vars: {rsyslog_remotes: []}
  later: {rsyslog_filecreatemode: "0640"}
  services: [rsyslog]
- name: robertdebock.users
  version: 6.6.0
  vars:
    users: [{name: erin, comment: Erin, sudo_options: "ALL=(ALL) /bin/ls"}]
  later:
    users: [{name: erin, comment: Erin, sudo_options: "ALL=(ALL) /bin/ls", groups: [adm]}]
  works: id erin
- name: singleplatform-eng.users
  version: v1.2.6
  vars:
    users: [&carol {username: carol, uid: 2001, groups: [adm], ssh_key: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB carol"]}]
  later:
    users: [*carol, {username: dave, uid: 2002, groups: [], ssh_key: []}]
  works: id carol
- name: weareinteractive.sudo
  version: 1.14.1
  vars:
    sudo_users: [{name: ops, commands: /bin/ls, nopasswd: true}]
  later:
    sudo_users: [{name: ops, commands: /bin/df, nopasswd: true}]
  works: visudo -c
- name: willshersystems.sshd
  version: v0.37.0
  vars: {sshd_MaxAuthTries: 5}
  later: {sshd_MaxAuthTries: 4}
  services: [ssh]
