master:
  hosts:
    h1:
      hostname: h1
      timezone: Europe/Berlin
      patroni_superuser_password: benchmark
      patroni_replication_password: benchmark
      patroni_restapi_password: benchmark
      # The default depends on the machine's memory, and so do the checks for huge pages.
      local_postgresql_parameters: [{option: shared_buffers, value: 1GB}]
primary:
  hosts: {h1: }
postgres_cluster:
  hosts: {h1: }
etcd_cluster:
  hosts: {h1: }
