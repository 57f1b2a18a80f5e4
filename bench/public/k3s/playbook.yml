- hosts: all
  become: true
  vars:
    registries_config_yaml: "mirrors: {}"
  roles: [k3s.orchestration.prereq, k3s.orchestration.airgap, k3s.orchestration.raspberrypi]
