# Each case writes a file twice, and expects the next task to see each version.
- hosts: all
  gather_facts: false
  become: true
  vars:
    profile: "export PROBE=VALUE; umask 0VALUE"
    cases:
      - {file: /etc/profile.d/probe.sh, flags: -i}
      - {file: /home/app/.profile, flags: -H --login, user: app}
      - {file: /home/app/.profile, flags: "-", user: app, method: su, exe: sudo su}
      - {file: /etc/profile.d/probe.sh, flags: "", method: su, exe: sudo su -}
      - {file: /opt/sourced, text: export PROBE=VALUE, exe: /opt/sudo, flags: -E}
      - {file: /opt/env, text: PROBE=VALUE}
      - {file: /opt/env, text: PROBE=VALUE, user: app}
      - {file: /opt/pam, text: PROBE=VALUE, user: app}
  tasks:
    - shell: |
        id app || useradd -m -s /bin/bash app
        sed -i /pam_umask/d /etc/pam.d/common-session*
        touch /opt/sourced /opt/env /opt/pam
        printf '#!/bin/sh\n. /opt/sourced\nexec /usr/bin/sudo "$@"\n' >/opt/sudo; chmod 755 /opt/sudo
        printf 'Defaults env_file=/opt/env\n' >/etc/sudoers.d/env
        grep -q /opt/pam /etc/pam.d/sudo || echo 'session required pam_env.so envfile=/opt/pam' >>/etc/pam.d/sudo
    - include_tasks: case.yml
      loop: "{{ cases | product(['022', '027']) }}"
    - copy: {dest: /home/app/.profile, content: "echo >>/tmp/logins; export SSH_AUTH_SOCK=/run/keys\n"}
    - file: {path: /tmp/logins, state: absent}
    - {ping: , loop: [1, 2], become_user: app, become_flags: -i}
    - shell: echo $SSH_AUTH_SOCK $(wc -l </tmp/logins)
      become_user: app
      become_flags: -i
      register: seen
      failed_when: seen.stdout != '/run/keys 3'
    - {command: sleep 1, async: 60, poll: 1, become_flags: -i}
    - {shell: ": >/etc/profile.d/probe.sh; : >/opt/pam"}
    - name: Tasks see each change of limits and groups
      shell: |
        echo $(nice) $(ulimit -Sn) $(sed -n 's/^NoNewPrivs://p' /proc/self/status) $(id -Gn)
        {{ item.then }}
      loop:
        - {want: "0 [0-9]+ 0 root", then: "echo 'root soft nofile 777' >{{ limits }}; chmod 600 {{ limits }}"}
        - {want: "0 777 0 root", then: "echo 'root - priority 3' >>{{ limits }}"}
        - {want: "3 777 0 root", then: "echo 'root - nonewprivs 1' >>{{ limits }}"}
        - {want: "3 777 1 root", then: "gpasswd -a root users >/dev/null"}
        - {want: "3 777 1 root users", then: "gpasswd -d root users >/dev/null; rm {{ limits }}"}
        - {want: "0 [0-9]+ 0 root", then: ""}
      vars: {limits: /etc/security/limits.d/probe.conf}
      register: seen
      failed_when: seen.stdout is not match(item.want ~ '$')
