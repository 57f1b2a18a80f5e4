# The first play of k3s-ansible's site.yml. The other plays download k3s and start it, which loads kernel modules.
- hosts: all
  become: true
  vars:
    registries_config_yaml: "mirrors: {}"
  roles: [k3s.orchestration.prereq, k3s.orchestration.airgap, k3s.orchestration.raspberrypi]
