# 50 tasks of community.general, after 5 native ones that prepare for them: what `make bench` runs for the warm Python path.
# The first pass converges, and the timed ones change nothing. In those, the 25 tasks of ini_file, pam_limits and pamd are native.
- name: Community modules
  hosts: all
  become: true
  gather_facts: false
  vars:
    root: /srv/volant-community
  tasks:
    - name: Directory
      ansible.builtin.file: {path: "{{ root }}/etc", state: directory, mode: "0755"}

    - name: Table
      ansible.builtin.copy: {content: "name,port\nweb,80\nssh,22\n", dest: "{{ root }}/table.csv", mode: "0644"}

    - name: Directory of login rules
      ansible.builtin.file: {path: "{{ root }}/pam.d", state: directory, mode: "0755"}

    - name: Login rules
      ansible.builtin.copy: {content: "auth required pam_unix.so opt0 opt1 opt2 opt3 opt4\n", dest: "{{ root }}/pam.d/bench", mode: "0644"}

    - name: Limits
      ansible.builtin.copy: {content: "", dest: "{{ root }}/etc/limits.conf", mode: "0644", force: false}

    - name: Setting 0
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s0, option: o0, value: v0, mode: "0644"}

    - name: Setting 1
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s1, option: o1, value: v1, mode: "0644"}

    - name: Setting 2
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s2, option: o2, value: v2, mode: "0644"}

    - name: Setting 3
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s0, option: o3, value: v3, mode: "0644"}

    - name: Setting 4
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s1, option: o4, value: v4, mode: "0644"}

    - name: Setting 5
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s2, option: o5, value: v5, mode: "0644"}

    - name: Setting 6
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s0, option: o6, value: v6, mode: "0644"}

    - name: Setting 7
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s1, option: o7, value: v7, mode: "0644"}

    - name: Setting 8
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s2, option: o8, value: v8, mode: "0644"}

    - name: Setting 9
      community.general.ini_file: {path: "{{ root }}/etc/app.ini", section: s0, option: o9, value: v9, mode: "0644"}

    - name: Limit 0
      community.general.pam_limits: {dest: "{{ root }}/etc/limits.conf", domain: u0, limit_type: soft, limit_item: nofile, value: "1024"}

    - name: Limit 1
      community.general.pam_limits: {dest: "{{ root }}/etc/limits.conf", domain: u1, limit_type: soft, limit_item: nofile, value: "1025"}

    - name: Limit 2
      community.general.pam_limits: {dest: "{{ root }}/etc/limits.conf", domain: u2, limit_type: soft, limit_item: nofile, value: "1026"}

    - name: Limit 3
      community.general.pam_limits: {dest: "{{ root }}/etc/limits.conf", domain: u3, limit_type: soft, limit_item: nofile, value: "1027"}

    - name: Limit 4
      community.general.pam_limits: {dest: "{{ root }}/etc/limits.conf", domain: u4, limit_type: soft, limit_item: nofile, value: "1028"}

    - name: Blocked module 0
      community.general.kernel_blacklist: {name: volant_none0, blacklist_file: "{{ root }}/etc/blacklist.conf"}

    - name: Blocked module 1
      community.general.kernel_blacklist: {name: volant_none1, blacklist_file: "{{ root }}/etc/blacklist.conf"}

    - name: Blocked module 2
      community.general.kernel_blacklist: {name: volant_none2, blacklist_file: "{{ root }}/etc/blacklist.conf"}

    - name: Blocked module 3
      community.general.kernel_blacklist: {name: volant_none3, blacklist_file: "{{ root }}/etc/blacklist.conf"}

    - name: Blocked module 4
      community.general.kernel_blacklist: {name: volant_none4, blacklist_file: "{{ root }}/etc/blacklist.conf"}

    - name: Column 0
      community.general.read_csv: {path: "{{ root }}/table.csv", key: name}

    - name: Column 1
      community.general.read_csv: {path: "{{ root }}/table.csv", key: name}

    - name: Column 2
      community.general.read_csv: {path: "{{ root }}/table.csv", key: name}

    - name: Column 3
      community.general.read_csv: {path: "{{ root }}/table.csv", key: name}

    - name: Column 4
      community.general.read_csv: {path: "{{ root }}/table.csv", key: name}

    - name: Requirement 0
      community.general.python_requirements_info: {dependencies: [json]}

    - name: Requirement 1
      community.general.python_requirements_info: {dependencies: [json]}

    - name: Requirement 2
      community.general.python_requirements_info: {dependencies: [json]}

    - name: Requirement 3
      community.general.python_requirements_info: {dependencies: [json]}

    - name: Requirement 4
      community.general.python_requirements_info: {dependencies: [json]}

    - name: Privilege 0
      community.general.sudoers: {name: volant-bench-0, user: deploy, commands: [/bin/true], sudoers_path: "{{ root }}/etc", validation: absent}

    - name: Privilege 1
      community.general.sudoers: {name: volant-bench-1, user: deploy, commands: [/bin/true], sudoers_path: "{{ root }}/etc", validation: absent}

    - name: Privilege 2
      community.general.sudoers: {name: volant-bench-2, user: deploy, commands: [/bin/true], sudoers_path: "{{ root }}/etc", validation: absent}

    - name: Privilege 3
      community.general.sudoers: {name: volant-bench-3, user: deploy, commands: [/bin/true], sudoers_path: "{{ root }}/etc", validation: absent}

    - name: Privilege 4
      community.general.sudoers: {name: volant-bench-4, user: deploy, commands: [/bin/true], sudoers_path: "{{ root }}/etc", validation: absent}

    - name: Kernel setting 0
      community.general.ini_file: {path: "{{ root }}/etc/sysctl0.conf", section: null, option: net.ipv4.ip_local_reserved_ports, value: "8000", mode: "0644"}

    - name: Kernel setting 1
      community.general.ini_file: {path: "{{ root }}/etc/sysctl1.conf", section: null, option: net.ipv4.ip_local_reserved_ports, value: "8001", mode: "0644"}

    - name: Kernel setting 2
      community.general.ini_file: {path: "{{ root }}/etc/sysctl2.conf", section: null, option: net.ipv4.ip_local_reserved_ports, value: "8002", mode: "0644"}

    - name: Kernel setting 3
      community.general.ini_file: {path: "{{ root }}/etc/sysctl3.conf", section: null, option: net.ipv4.ip_local_reserved_ports, value: "8003", mode: "0644"}

    - name: Kernel setting 4
      community.general.ini_file: {path: "{{ root }}/etc/sysctl4.conf", section: null, option: net.ipv4.ip_local_reserved_ports, value: "8004", mode: "0644"}

    - name: File of a size 0
      community.general.filesize: {path: "{{ root }}/blob0", size: 64k}

    - name: File of a size 1
      community.general.filesize: {path: "{{ root }}/blob1", size: 64k}

    - name: File of a size 2
      community.general.filesize: {path: "{{ root }}/blob2", size: 64k}

    - name: File of a size 3
      community.general.filesize: {path: "{{ root }}/blob3", size: 64k}

    - name: File of a size 4
      community.general.filesize: {path: "{{ root }}/blob4", size: 64k}

    - name: Login rule 0
      community.general.pamd: {path: "{{ root }}/pam.d", name: bench, type: auth, control: required, module_path: pam_unix.so, state: args_present, module_arguments: "opt0"}

    - name: Login rule 1
      community.general.pamd: {path: "{{ root }}/pam.d", name: bench, type: auth, control: required, module_path: pam_unix.so, state: args_present, module_arguments: "opt1"}

    - name: Login rule 2
      community.general.pamd: {path: "{{ root }}/pam.d", name: bench, type: auth, control: required, module_path: pam_unix.so, state: args_present, module_arguments: "opt2"}

    - name: Login rule 3
      community.general.pamd: {path: "{{ root }}/pam.d", name: bench, type: auth, control: required, module_path: pam_unix.so, state: args_present, module_arguments: "opt3"}

    - name: Login rule 4
      community.general.pamd: {path: "{{ root }}/pam.d", name: bench, type: auth, control: required, module_path: pam_unix.so, state: args_present, module_arguments: "opt4"}
