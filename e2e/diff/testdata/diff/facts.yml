- name: setup all
  passes: [first]
  tasks:
    - setup: {}
- name: setup subsets
  passes: [first]
  tasks:
    - setup: {gather_subset: ["!all"]}
    - setup: {gather_subset: ["min"]}
    - setup: {gather_subset: ["!all", "!min"]}
    - setup: {gather_subset: ["!all", "!min", "hardware"]}
    - setup: {gather_subset: ["!all", "!min", "network"]}
    - setup: {gather_subset: ["network", "!all"]}
    - setup: {gather_subset: ["!hardware", "!network", "!virtual"]}
    - setup: {gather_subset: ["!all", "!min", "virtual"]}
    - setup: {gather_subset: ["!all", "!min", "distribution", "platform"]}
    - setup: {gather_subset: ["!all", "!min", "interfaces"]}
    - setup: {gather_subset: ["!all", "!min", "mounts"]}
    - setup: {gather_subset: ["!all", "!min", "devices"]}
    - setup: {gather_subset: ["!all", "!min", "memory", "processor"]}
    - setup: {gather_subset: ["!all", "!min", "all_ipv4_addresses"]}
    - setup: {gather_subset: ["!all", "!min", "date_time"], filter: [ansible_date_time_x]}
    - setup: {gather_subset: ["!all", "!min", "dns", "env", "fips", "cmdline", "caps"], filter: ["ansible_[!e]*"]}
    - setup: {gather_subset: ["!all", "!min", "local"]}
    - setup: {gather_subset: ["!all", "!min", "lsb", "pkg_mgr", "service_mgr", "python", "selinux", "apparmor", "ssh_pub_keys", "system_capabilities", "user", "systemd", "loadavg"], filter: ["ansible_[!l]*"]}
    - setup: {gather_subset: ["!all", "!min", "facter", "ohai"]}
    - setup: {gather_subset: ["nonsense"]}
    - setup: {gather_subset: "network,!all"}
    - setup: {gather_subset: "!all,!min,iscsi,nvme,fibre_channel_wwn"}
    - setup: {filter: ansible_distribution*}
    - setup: {filter: [distribution, "ansible_os*", hostname]}
    - setup: {filter: "*_nothing"}
    - setup: {filter: ""}
    - setup: {fact_path: /nonexistent, filter: ansible_local}
    - setup: {gather_timeout: 3, gather_subset: "!all"}
    - setup: {gather_timeout: x}
    - setup: {bad: 1}
    - setup: filter=ansible_hostname
- name: gather_facts
  passes: [check, first]
  tasks:
    - gather_facts: {}
    - gather_facts: {gather_subset: ["!all"]}
- name: as deploy
  passes: [first]
  play: {become: false}
  tasks:
    - setup: {}
- name: as plain
  passes: [first]
  play: {become_user: plain}
  tasks:
    - setup: {}
- name: service and package facts
  passes: [check, first]
  tasks:
    - package_facts: {}
      register: p
    - package_facts: {manager: apt}
    - package_facts: {manager: nonsense}
    - package_facts: {manager: [rpm]}
    - service_facts: {}
    - mount_facts: {devices: [x]}
