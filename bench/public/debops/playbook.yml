- hosts: all
  become: true
  collections: [debops.debops]
  vars:
    # The role takes nine seeds from facts. A host without a default route has too few.
    cron__crontab_offset_seeds: [a, b, c, d, e, f, g, h, i]
  roles: [core, environment, nsswitch, machine, etc_services, cron, logrotate, sudo, system_groups]
