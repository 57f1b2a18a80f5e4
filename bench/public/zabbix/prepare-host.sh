#!/bin/sh
# The role expects a database server, and the schema where Zabbix's own package has it.
apt-get install -qq --no-install-recommends mariadb-server zabbix-proxy-mysql
mkdir -p /usr/share/zabbix-sql-scripts/mysql
zcat "$(dpkg -L zabbix-proxy-mysql | grep '\.sql\.gz$')" >/usr/share/zabbix-sql-scripts/mysql/proxy.sql
