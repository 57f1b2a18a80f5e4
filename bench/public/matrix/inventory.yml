matrix_servers:
  hosts:
    h1:
      matrix_playbook_migration_validated_version: v2026.05.18.0
      matrix_domain: example.com
      matrix_homeserver_implementation: synapse
      matrix_homeserver_generic_secret_key: benchmark
      matrix_playbook_reverse_proxy_type: playbook-managed-traefik
      postgres_connection_password: benchmark
      matrix_playbook_docker_installation_enabled: false
      devture_timesync_installation_enabled: false
      devture_playbook_state_preserver_vars_preservation_src: "{{ lookup('env', 'PROJECT') }}/inventory.yml"
      # The copy of the checkout has no .git.
      devture_playbook_state_preserver_commit_hash_preservation_enabled: false
