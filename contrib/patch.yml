# Installs updates with apt or dnf, restarts outdated services or reboots, and verifies the host.
# It asks Volant's agent. Without one, as under ansible-core, it uses needrestart or dnf
# needs-restarting, and verifies less: see "The patch playbook" in the manual.
# Set these variables in the inventory or with -e:
#
#   patch_packages       a list of names or patterns: update only these packages (default: all)
#   patch_security_only  update only packages that have a security update (default: false)
#   patch_reboot         reboot if that is required (default: true)
#   patch_no_restart     a list of shell patterns of units to leave on old code (default: see below);
#                        a reboot or a package's own script still restarts them
#   patch_config_tests   commands by service, which extend or replace those below; "" skips one
#   patch_ignore_failed  a list of names of units that may fail or stop, such as backup.service
#   patch_ignore_held    a list of names of packages that may be blocked, or that dnf left partly installed
#   patch_ignore_unknown a list of what may stay unverified: frozen (an old, expired or locked source),
#                        unsigned (a source of apt), kernel (the one that would boot) or processes
#   patch_serial         the batch sizes; only with -e (default: one host, then 25%; all in a check)
#   patch_ignore_vars    a list of your own variables that start with patch_; any other is an error
- name: Patch
  hosts: all
  become: true
  gather_subset: ["!all", "!min", pkg_mgr]
  serial: "{{ patch_serial | default('100%' if ansible_check_mode else [1, '25%']) }}"
  vars:
    names: "{{ patch_packages | default([]) }}"
    security_only: "{{ patch_security_only | default(false) | bool }}"
    may_reboot: "{{ patch_reboot | default(true) | bool }}"
    no_restart: "{{ patch_no_restart | default(['docker.*', 'NetworkManager.*', 'network.*', 'networking.*', 'ifup@*', 'openvpn*', 'user@*/dbus*']) }}"
    ignore_failed: "{{ patch_ignore_failed | default([]) }}"
    excused: "{{ ignore_failed + ignore_failed | map('regex_replace', '$', '.service') | list }}"
    ignore_held: "{{ patch_ignore_held | default([]) }}"
    ignore_unknown: "{{ patch_ignore_unknown | default([]) }}"
    config_tests: "{{ usual_tests | combine(patch_config_tests | default({})) }}"
    usual_tests:
      apache2: apache2ctl -t
      haproxy: haproxy -c -f /etc/haproxy/haproxy.cfg
      httpd: httpd -t
      named: named-checkconf -z
      nginx: nginx -t
      ssh: sshd -t
      sshd: "{{ '' if uses_apt else 'sshd -t' }}"  # an alias of ssh on Debian
    uses_apt: "{{ ansible_facts.pkg_mgr == 'apt' }}"
    # ansible-core lacks this setting, and complains about the names of the agent's modules even in skipped tasks.
    agent: "{{ 'volant.fleet' if query('ansible.builtin.config', 'VOLANT_AGENT_FALLBACK', on_missing='skip') else 'none' }}"
    has_agent: "{{ updates is not skipped }}"
    reboots: "{{ may_reboot and needs.reboot != '' }}"

  tasks:
    - name: Check the variables
      ansible.builtin.assert:
        that:
          - misspelled == []
          - patch_security_only | default(false) | string | lower in ['true', 'false', 'yes', 'no']
          - patch_reboot | default(true) | string | lower in ['true', 'false', 'yes', 'no']
          - "[names, no_restart, ignore_failed, ignore_held, ignore_unknown] | select('string') | list == []"
          - no_restart | select('search', ',') | list == []
          - ignore_unknown | difference(['frozen', 'unsigned', 'kernel', 'processes']) == []
          - patch_packages is undefined or (names != [] and names | reject('match', '(@.+|[^ ,=<>]+)$') | list == [])
        fail_msg: >-
          {{ 'Unknown variables: ' ~ misspelled | sort | join(', ') ~ '. Correct them, or add them to patch_ignore_vars.' if misspelled
          else 'Switches must be true or false, lists must be lists of valid items, and patch_packages must have names without versions.' }}
        quiet: true
      vars:
        known: patch_(packages|security_only|reboot|no_restart|config_tests|serial|ignore_(failed|edited|held|unknown|vars))$
        misspelled: "{{ query('ansible.builtin.varnames', '(?i)^patch[_-]') | reject('match', known) | difference(patch_ignore_vars | default([])) }}"

    # Also in check mode, which would otherwise miss the new updates.
    - name: Refresh the package lists of apt
      ansible.builtin.apt: {update_cache: true}
      changed_when: false
      check_mode: false
      when: uses_apt

    # The dnf module succeeds without a repository that has skip_if_unavailable.
    - name: Refresh the package lists of dnf
      ansible.builtin.command: dnf -qy --refresh --setopt=*.skip_if_unavailable=False makecache
      changed_when: false
      check_mode: false
      when: not uses_apt

    - name: Ask for the updates
      action: "{{ agent }}.updates"
      args: {packages: "{{ names }}", security_only: "{{ security_only }}"}
      register: updates
      when: agent != 'none'

    - name: Check for needrestart or dnf needs-restarting, which a host without Volant's agent requires
      ansible.builtin.command: "{{ 'needrestart --version' if uses_apt else 'dnf needs-restarting --help' }}"
      register: tool
      changed_when: false
      failed_when: tool.stdout is not search('needrestart|--services')
      check_mode: false
      when: not has_agent

    - name: List the versions of packages without an agent
      ansible.builtin.command: apt-cache policy {{ names | map('quote') | join(' ') or '?upgradable' }}
      register: versions
      changed_when: false
      check_mode: false
      when: not has_agent and uses_apt and security_only

    - name: Find the running servers
      ansible.builtin.command: systemctl is-active {{ config_tests | map('quote') | join(' ') }}
      register: states
      changed_when: false
      failed_when: false
      check_mode: false

    # The script of a package may restart a server, whatever its configuration is.
    - name: Test their configuration before the updates
      <<: &test_configuration
        ansible.builtin.command: "{{ config_tests[item] }}"
        loop: "{{ config_tests | zip(states.stdout_lines | default([])) | selectattr(1, 'eq', 'active') | map('first') | list }}"
        register: tests
        changed_when: false
        check_mode: false
      when: config_tests[item] != '' and (not has_agent or updates.selected != [])

    - name: Ask what works
      action: "{{ agent }}.baseline"
      register: before
      when: has_agent

    # The options keep apt and aptitude from removing packages, and needrestart from restarting services.
    - name: Install all updates with apt
      ansible.builtin.apt: {upgrade: safe, force_apt_get: true, fail_on_autoremove: true}
      environment: {NEEDRESTART_SUSPEND: "1"}
      when: uses_apt and not security_only and names == []

    - name: Install selected updates with apt
      when: uses_apt and (security_only or names != []) and selected != []
      vars:
        newer_fix: '(?m)^(\S+):\n(?:  .*\n)*?  .*-security[/ ]'  # the line of the installed version ends the search
        fixes: "{{ versions.stdout | default('') | regex_findall(newer_fix) | difference(ignore_held) }}"
        selected: "{{ updates.selected if has_agent else fixes if security_only else names }}"
      block:
        - name: List the automatically installed packages
          ansible.builtin.command: apt-mark showauto
          register: automatic
          changed_when: false
          check_mode: false

        - name: Install the selected updates
          ansible.builtin.apt: {name: "{{ selected }}", state: latest, only_upgrade: true, force_apt_get: true, fail_on_autoremove: true}
          environment: {NEEDRESTART_SUSPEND: "1"}
          register: installed
      always:
        # The module marks its packages as manually installed, so autoremove would keep them forever.
        - name: Restore their marks
          ansible.builtin.command: apt-mark auto {{ automatic.stdout_lines | join(' ') if installed is defined }}
          changed_when: false
          when: automatic.stdout | default('') != ''

    - name: Install updates with dnf
      ansible.builtin.dnf: {name: "{{ names or '*' }}", state: latest, update_only: true, update_cache: true, security: "{{ security_only }}"}
      when: not uses_apt

    - name: Ask what needs a restart
      action: "{{ agent }}.restarts"
      args: {no_restart: "{{ no_restart }}"}
      register: needs
      when: has_agent

    - name: Find what needs a restart without an agent
      when: not has_agent
      block:
        - name: List the outdated services and the reasons to reboot
          ansible.builtin.command: "{{ item }}"
          loop: "{{ ['needrestart -b -r l', 'find /run -maxdepth 1 -name reboot-required'] if uses_apt else ['dnf needs-restarting -s', 'dnf needs-restarting -r'] }}"
          register: found
          changed_when: false
          failed_when: found.rc != 0 and found.stdout is not search('[.]service|Reboot is required')
          check_mode: false

        - name: Choose the restarts
          ansible.builtin.set_fact:
            needs:
              units: "{{ output | regex_findall('[^ \n]+[.]service') | reject('match', exempt) | reject('match', unsafe) | list }}"
              managers: "{{ [{'scope': 'system', 'user': 'root'}] if 'systemd-manager' in output else [] }}"
              reboot: "{{ output | regex_findall('KSTA: [23]|/run/reboot-required|Reboot is required|dbus.*[.]service') | join(', ') }}"
          vars:
            output: "{{ found.results | map(attribute='stdout', default='') | join('\n') }}"
            exempt: "({{ no_restart | join('|') | replace('.', '[.]') | replace('?', '.') | replace('*', '.*') }})([.]service)?$"
            unsafe: dbus|user@|.*getty|gdm|lightdm|sddm|auditd|rc-local|cloud-|apt-daily|volant-agent

    - name: Test the configuration of servers before they stop
      <<: *test_configuration
      when: config_tests[item] != '' and (reboots or item in needs.units or item ~ '.service' in needs.units)

    - name: Check that the running services start at boot
      ansible.builtin.fail:
        msg: "A reboot is required, but these are not enabled: {{ disabled | sort | join(', ') }}. Enable them, or add them to patch_ignore_failed."
      vars:
        disabled: "{{ before.disabled_units | default([]) | difference(excused) }}"
      when: reboots and disabled != [] and not ansible_check_mode

    - name: Restart systemd
      ansible.builtin.systemd_service: {daemon_reexec: true, scope: "{{ item.scope }}"}
      become_user: "{{ item.user }}"
      loop: "{{ needs.managers }}"
      changed_when: true
      ignore_errors: "{{ item.scope == 'user' }}"
      when: not reboots

    - name: Restart the outdated services
      ansible.builtin.systemd_service: {name: "{{ item }}", state: restarted}
      loop: "{{ needs.units }}"
      when: not reboots

    - name: Reboot
      ansible.builtin.reboot:
      when: reboots

    - name: Report a reboot that was not allowed
      ansible.builtin.debug: {msg: "A reboot is required: {{ needs.reboot }}"}
      when: needs.reboot != '' and not may_reboot

    - name: Verify that no unit outside patch_ignore_failed has failed
      ansible.builtin.command: systemctl show --state=failed,auto-restart -p Id --value *
      register: units
      changed_when: false
      failed_when: not ansible_check_mode and units.stdout.split() | difference(excused) != []
      check_mode: false  # a check that skipped it would leave the host's status unknown
      when: not has_agent

    - name: Verify that the services work and nothing is left to do
      action: "{{ agent }}.patched"
      args:
        since: "{{ before.baseline }}"
        packages: "{{ names }}"
        security_only: "{{ security_only }}"
        reboot: "{{ may_reboot }}"
        no_restart: "{{ no_restart }}"
        ignore_failed: "{{ ignore_failed }}"
        ignore_held: "{{ ignore_held }}"
        ignore_unknown: "{{ ignore_unknown }}"
      when: has_agent
