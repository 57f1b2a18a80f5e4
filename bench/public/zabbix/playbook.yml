- hosts: all
  vars:
    zabbix_manage_repo: false
    zabbix_proxy_version: "7.0"
    zabbix_proxy_include_dir: /etc/zabbix/zabbix_proxy.conf.d
    zabbix_proxy_mysql_login_unix_socket: /run/mysqld/mysqld.sock
    zabbix_proxy_logfile: /var/log/zabbix-proxy/zabbix_proxy.log
    zabbix_agent_version: "7.0"
    zabbix_agent_server: 127.0.0.1
    zabbix_agent_install_tools: false
    zabbix_agent_log_dir: /var/log/zabbix-agent
    zabbix_agent_tlspsk_auto: true
    zabbix_agent_include_files:
      - {name: mysql.conf, content: "UserParameter=mysql.version,mysql -V\n"}
      - {name: units.conf, content: "UserParameter=units.failed,systemctl --failed --no-legend | wc -l\n"}
  roles: [community.zabbix.zabbix_proxy, community.zabbix.zabbix_agent]
