# These plugins change the firewall and turn the host off, so they run only on a lab host.
- hosts: h1
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /srv/motd, content: "before\n"}
    - ansible.posix.patch: {src: motd.patch, dest: /srv/motd}
    - command: cat /srv/motd
    - copy:
        dest: /srv/rules
        content: |
          *filter
          :INPUT ACCEPT
          :FORWARD DROP
          :OUTPUT ACCEPT
          -A INPUT -p tcp -m tcp --dport 23 -j REJECT --reject-with icmp-port-unreachable
          COMMIT
    - community.general.iptables_state: {state: restored, path: /srv/rules}
      async: "{{ ansible_timeout }}"
      poll: 0
      vars: {ansible_timeout: 60}
    - community.general.iptables_state: {state: saved, path: /srv/saved}
    - command: iptables -S INPUT
    - community.general.shutdown: {delay: 600, msg: Goodbye}
    - command: grep MODE /run/systemd/shutdown/scheduled
