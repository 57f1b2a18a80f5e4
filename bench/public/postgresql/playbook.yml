- hosts: all
  become: true
  vars:
    postgresql_install_repository: false
    postgresql_users:
      - {name: shop, password: shop-password}
      - {name: wiki, password: wiki-password}
      - {name: tickets, password: tickets-password}
      - {name: metrics, password: metrics-password}
      - {name: reports, password: reports-password, role_attr_flags: CREATEDB}
      - {name: standby, password: standby-password, role_attr_flags: REPLICATION}
    postgresql_databases:
      - {name: shop, owner: shop, hstore: true}
      - {name: wiki, owner: wiki, citext: true}
      - {name: tickets, owner: tickets, uuid_ossp: true}
      - {name: metrics, owner: metrics}
      - {name: reports, owner: reports}
      - {name: archive}
    postgresql_database_extensions:
      - {db: shop, extensions: [pgcrypto, pg_trgm]}
      - {db: wiki, extensions: [pg_trgm, unaccent]}
      - {db: metrics, extensions: [btree_gist, tablefunc]}
    postgresql_database_schemas:
      - {database: shop, schema: orders, owner: shop}
      - {database: shop, schema: billing, owner: shop}
      - {database: metrics, schema: raw, owner: metrics}
      - {database: reports, schema: monthly, owner: reports}
    postgresql_user_privileges:
      - {name: reports, db: shop, privs: CONNECT}
      - {name: reports, db: tickets, privs: CONNECT}
      - {name: reports, db: metrics, privs: "CONNECT,TEMPORARY"}
      - {name: reports, db: archive}
      - {name: metrics, db: shop, privs: CONNECT}
      - {name: metrics, db: wiki, privs: CONNECT}
  roles: ["{{ playbook_dir }}/../checkout"]
