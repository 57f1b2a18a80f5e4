postgresql_global_config_options:
  - {option: listen_addresses, value: "*"}
  - {option: log_directory, value: log}
  - {option: ssl, value: "off"}
postgresql_hba_entries:
  - {type: local, database: all, user: all, auth_method: peer}
  - {type: host, database: shop, user: shop, address: samenet, auth_method: trust}
postgresql_databases: [{name: shop}]
postgresql_users: [{name: shop}]
