- name: reboot
  passes: [check, first]
  state: "test -e /run/marker && echo not rebooted"
  tasks:
    - file: {path: /run/marker, state: touch}
    - wait_for_connection: {timeout: 20}
    - reboot: {reboot_timeout: 120, post_reboot_delay: 0}
      register: rb
    - command: id -un
    - reboot: {test_command: "false", reboot_timeout: 30}
    - reboot: {bad: x}
    - command: id -un
- name: reboot that is none
  passes: [check, first]
  tasks:
    - reboot: {search_paths: [/nonexistent]}
    - reboot: {search_paths: /nonexistent, reboot_command: nosuchprogram}
    - reboot: {reboot_command: "/bin/false with arguments"}
    - reboot: {boot_time_command: "echo no boot time; exit 3"}
    - reboot: {reboot_command: "/bin/echo", reboot_timeout: 6, post_reboot_delay: 1}
    - reboot: {pre_reboot_delay: bad}
    - reboot: {boot_time_command: [a]}
    - reboot: {}
      async: 5
      poll: 1
    - reboot: {test_command: "true"}
      become: false
- name: reboot with everything
  passes: [first]
  tasks:
    - reboot: {msg: "going down", pre_reboot_delay: 0, post_reboot_delay: 1, connect_timeout: 7, reboot_timeout: 120, search_paths: [/usr/sbin, /sbin], test_command: "test -d /etc", boot_time_command: "cat /proc/sys/kernel/random/boot_id"}
    - command: id -un
    - reboot: {reboot_command: "/usr/sbin/shutdown -r now", reboot_timeout: 120}
    - wait_for_connection: {timeout: 30}
    - command: id -un
