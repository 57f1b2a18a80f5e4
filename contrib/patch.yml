# Installs updates with apt or dnf, restarts outdated services or reboots, and fails if a unit is
# failed, keeps restarting, has stopped or still runs old code afterward. It also fails if a hold,
# pin, exclude or dependency blocks a security update or a named one, or if it cannot verify that
# nothing is left to do. It runs under Volant and ansible-core. Set these variables in the inventory
# or with -e:
#
#   patch_packages       a list of names or patterns: update only these packages (default: all)
#   patch_security_only  update only packages that have a security update (default: false)
#   patch_reboot         reboot if that is required (default: true)
#   patch_no_restart     a list of shell patterns of units to leave on old code (default: see below);
#                        a reboot or a package's own script still restarts them
#   patch_ignore_failed  a list of names of units that may fail or stop, such as backup.service
#   patch_ignore_edited  a list of names of units that may restart with untested edits of their
#                        configuration (default: cups and redis-sentinel, which write their own)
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
    names_regex: "({{ (names or ['*']) | map('regex_replace', ':[a-z].*', '(:*|)') | join('|') | replace('.', '[.]') | replace('+', '[+]') | replace('?', '.') | replace('*', '.*') }})$"
    security_only: "{{ patch_security_only | default(false) | bool }}"
    uses_apt: "{{ ansible_facts.pkg_mgr == 'apt' }}"
    no_restart: "{{ patch_no_restart | default(['docker.*', 'NetworkManager.*', 'network.*', 'networking.*', 'ifup@*', 'openvpn*', 'user@*/dbus*']) }}"
    ignored_units: "{{ patch_ignore_failed | default([]) }}"
    excused: "{{ ignored_units | list + ignored_units | map('regex_replace', '$', '.service') | list }}"
    may_be_edited: "{{ patch_ignore_edited | default(['cups', 'redis-sentinel']) }}"
    servers: [nginx, openresty, haproxy, apache2, httpd, ssh, sshd, "*php*-fpm.service", named, named-chroot, squid, freeradius, radiusd, varnish]
    ignored_packages: "{{ patch_ignore_held | default([]) }}"
    ignored_doubts: "{{ patch_ignore_unknown | default([]) }}"
    lists: "{{ apt_lists.stdout | default(dnf_lists.stdout) | default('') }}\n{{ dnf_left.stdout | default('') }}"
    held: "{{ lists | regex_findall('held (.+)') | difference(ignored_packages) }}"
    held_fixes: "{{ lists | regex_findall('security (.+)') | intersect(held) }}"
    selected: "{{ held | select('match', names_regex) | list + lists | regex_findall('(?m)^named (.+)') }}"
    withheld: "{{ (held if names and not security_only | bool else held_fixes) | intersect(selected) }}"
    incomplete: "{{ lists | regex_findall('incomplete (.+)') | difference(ignored_packages) }}"
    unfinished: "{{ lists | regex_findall('unfinished (.+)') + incomplete }}"
    found: "{{ needs.stdout_lines | default([]) | reject('match', 'unknown ') | list }}"  # strict_check skips the commands
    restarts: "{{ found | select('match', 'restart ') | map('replace', 'restart ', '', 1) | list }}"
    user_managers: "{{ needs.stdout | default('') | regex_findall('(?m)^manager user@([0-9]+)') }}"
    leftovers: "{{ after_reboot.stdout | default('') | regex_findall('(?m)^(?:leftover|manual|manager) (.+)') | unique }}"
    outdated: "{{ after_reboot.stdout | default('') | regex_findall('(?m)^(?:manual|restart) (.+)') | unique }}"
    reboot_reasons: "{{ found | select('match', 'reboot ') | map('replace', 'reboot ', '', 1) | list }}"
    reboots: "{{ patch_reboot | default(true) | bool and reboot_reasons | length > 0 }}"
    before: "{{ units_before.stdout | default('') }}"
    after: "{{ units_after.stdout | default('') }}"
    expected: "{{ before | regex_findall('(?:running|stopped) (.+)') | unique }}"
    workers: "{{ before | regex_findall('worker (.+)') | difference(before | regex_findall('stopped (.+)')) }}"
    failing: "{{ after | regex_findall('failed (.+)') | difference(excused) }}"
    looping: "{{ after | regex_findall('exited (.+)') | difference(workers) }}"
    stopped: "{{ expected | difference(after | regex_findall(' (.+)')) | union(looping) | difference(excused) }}"

  tasks:
    - name: Check for misspelled variables
      ansible.builtin.assert:
        that: misspelled | length == 0
        fail_msg: "Unknown variables: {{ misspelled | sort | join(', ') }}. Correct them, or add them to patch_ignore_vars."
        quiet: true
      vars:
        supported_regex: patch_(packages|security_only|reboot|no_restart|ignore_failed|ignore_edited|ignore_held|ignore_unknown|ignore_vars|serial)$
        misspelled: "{{ query('ansible.builtin.varnames', '(?i)^patch[_-]') | reject('match', supported_regex) | list | difference(patch_ignore_vars | default([])) }}"

    - name: Check the host and the variables
      ansible.builtin.assert:
        that: broken | length == 0
        fail_msg: "{{ broken | join(' ') }}"
        quiet: true
      vars:
        list_vars: "{{ [names, no_restart, ignored_units, may_be_edited, ignored_packages, ignored_doubts] }}"
        switches: ["{{ patch_security_only | default(false) }}", "{{ patch_reboot | default(true) }}"]
        broken: "{{ rules | rejectattr('holds') | map(attribute='text') | list }}"
        rules:
          - text: This playbook requires apt or dnf.
            holds: "{{ ansible_facts.pkg_mgr in ['apt', 'dnf', 'dnf5'] }}"
          - text: patch_packages, patch_no_restart and patch_ignore_* must be lists.
            holds: "{{ list_vars | select('sequence') | reject('string') | reject('mapping') | list == list_vars }}"
          - text: The items of patch_no_restart must not have commas.
            holds: "{{ no_restart is not sequence or no_restart | select('search', ',') | list | length == 0 }}"
          - text: The items of patch_ignore_unknown must be frozen, unsigned, kernel or processes.
            holds: "{{ ignored_doubts is not sequence or ignored_doubts | difference(['frozen', 'unsigned', 'kernel', 'processes']) | length == 0 }}"
          - text: patch_security_only and patch_reboot must be true or false.
            holds: "{{ switches | map('string') | map('lower') | difference(['true', 'false', 'yes', 'no']) | length == 0 }}"
          - text: patch_packages must have one or more names without versions.
            holds: "{{ patch_packages is undefined or (names is sequence and names | length > 0 and names | reject('match', '(@.+|[^ ,=<>]+)$') | list | length == 0) }}"

    # Also in check mode, which would otherwise miss the new updates. dnf does the same below.
    - name: Refresh the package lists
      ansible.builtin.apt:
        update_cache: true
      changed_when: false
      check_mode: false
      when: uses_apt | bool

    # The dnf module succeeds without a repository that has skip_if_unavailable.
    - name: Refresh the package lists of dnf
      ansible.builtin.command: dnf -qy --refresh --setopt=*.skip_if_unavailable=False makecache
      changed_when: false
      check_mode: false
      when: not uses_apt | bool

    - name: List the services that must keep running
      ansible.builtin.shell: |
        # Prints "running UNIT", "stopped UNIT", "enabled UNIT", and "disabled UNIT" if a boot would not start it.
        # Prints "worker UNIT" if systemd restarts it, and its exits of the last day were successful.
        # Prints "edited UNIT=FILE" if its configuration changed after systemd started or reloaded it.
        # Prints "unusable UNIT=FILE" if it could no longer load a key or certificate.
        # Prints "updated PACKAGE UNIT=FILE" for an edited unit whose package has an update.
        pending_package() {
          file=$(setting FragmentPath)
          if [ -s /var/lib/dpkg/status ]; then
            package=$(dpkg-query -S "$file" "${file#/usr}" | head -n 1 | cut -d : -f 1)
            [ -n "$package" ] && apt-get --simulate --only-upgrade install "$package" | grep -qF "Inst $package [" && echo "$package"
          elif package=$(rpm -qf --qf '%{NAME}' "$file"); then
            dnf -qC check-update "$package" >/dev/null
            [ $? = 100 ] && echo "$package"
          fi
        }
        can_load() {
          groups=$({ id -G "$uid"; sed -n 's/^Groups://p' "/proc/$pid/status"; } | xargs | tr ' ' ,)
          setpriv --reuid "$uid" --regid "$gid" --groups "${groups:-$gid}" test -r "$file" -a -s "$file" || return
          [ -e "$data/PG_VERSION" ] && [ "$option" = ssl_key_file ] || return 0
          find -H "$file" -maxdepth 0 \( -uid 0 ! -perm /037 -o -uid "$uid" ! -perm /077 \) -print | grep -q .  # as PostgreSQL requires
        }
        unusable_tls_files() (  # that changed since the start; a reload that cannot load them succeeds
          [ -n "$(setting User)" ] || [ -e "$data/PG_VERSION" ] || exit  # others may load them as root
          [ -z "$(setting RootDirectory)$(setting RootImage)" ] && command -v setpriv >/dev/null || exit
          pid=$(setting MainPID) started="$(setting ExecMainStartTimestamp) 1 second"
          uid=$(awk '/^Uid:/ { print $2 }' "/proc/$pid/status") || exit
          gid=$(awk '/^Gid:/ { print $2 }' "/proc/$pid/status")
          find -H $usual $nearby -maxdepth 2 -type f | grep -E '[.](conf|cnf|cfg|ini|toml|ya?ml)$' | xargs -rd '\n' \
            sed -nE "s,^\s*([a-z_.-]*(key|cert|ca)([_-]?file)?)[[:space:]=:]+[\"']?([[:alnum:]_./@-]+).*,\1 \4,Ip" |
            sort -u | while read -r option file; do
              case $file in
                /run/*) continue ;;  # a start may create it
                /*) ;;
                *) [ -e "$data/PG_VERSION" ] && [ -e "$data/$file" ] || continue; file=$data/$file ;;
              esac
              if [ -e "$file" ]; then evidence=$file; else evidence=${file%/*}; fi
              if find -H "$evidence" -maxdepth 0 -newerct "$started" | grep -q . && ! can_load; then echo "$file"; fi
            done
        )
        [ -d /run/systemd/system ] || exit 0
        set -f
        for unit in $(systemctl list-units --type=service --state=running --plain --no-legend --full | cut -d ' ' -f 1); do
          settings=$(TZ=UTC systemctl show -p Names,MainPID,User,RootDirectory,RootImage,ControlGroup,ExecMainStartTimestamp,StateChangeTimestamp,ExecStart,EnvironmentFiles,FragmentPath,DropInPaths -- "$unit")
          setting() { printf '%s\n' "$settings" | sed -n "s/^$1=//p"; }
          loaded="$(setting StateChangeTimestamp) 1 second"  # it is rounded down
          pids=$(setting MainPID)
          if [ "$pids" = 0 ]; then  # as with an init script
            group=$(setting ControlGroup)
            pids=$(cat "/sys/fs/cgroup$group/cgroup.procs" "/sys/fs/cgroup/systemd$group/cgroup.procs")
          fi
          named=$(printf '%s\n' "$settings" | cat - $(printf '/proc/%s/cmdline ' $pids) | grep -aoE '/etc/[[:alnum:]_./@-]+')
          usual=$(printf '%s\n' $(setting Names) | sed -E 's,(@.*)?[.]service$,,; s,.*,/etc/& /etc/&.d /etc/&.conf,')
          nearby=$(printf '%s\n' $named | sed -nE '\,^/etc/(default|sysconfig|systemd)/,d; s,^(/etc/.+)/[^/]+[.](conf|cnf|cfg)$,\1,p')
          nearby="$nearby /etc/systemd/system/$unit.d"  # DropInPaths lacks the files that systemd has not loaded
          data=$(readlink "/proc/$(setting MainPID)/cwd")
          if [ -e "$data/PG_VERSION" ]; then nearby="$nearby $data/postgresql.conf $data/postgresql.auto.conf $data/pg_hba.conf"; fi
          {
            [ -z "$named" ] || find -H $named -maxdepth 0 -type f -newermt "$loaded"
            find -H $usual $nearby -maxdepth 2 -type f -newermt "$loaded" | grep -E '^[^ ]+[.](conf|cnf|cfg|cf|ini|toml)$'
            # In subdirectories these are often generated data, such as the targets of Prometheus.
            find -H $usual -maxdepth 1 -type f -newermt "$loaded" | grep -E '^[^ ]+[.](json|ya?ml|xml|hcl|properties|env)$'
            # A fragment may have any name but that of a backup. cron reads its own without a restart.
            find -H $usual $named -maxdepth 1 -type f -newermt "$loaded" | grep -E '[.]d/[[:alnum:]][[:alnum:]_.-]*$' |
              grep -vE '^/etc/cron|[.](dpkg-.*|ucf-.*|rpm(new|save|orig)|bak|old|orig)$'
            # An argument that is missing may be optional, unless its directory has changed.
            for file in $(cat $(printf '/proc/%s/cmdline ' $pids) | tr '\0= ' '\n' | grep -axE '/etc/[[:alnum:]_./@-]+'); do
              if [ ! -e "$file" ] && find -H "${file%/*}" -maxdepth 0 -newermt "$loaded" | grep -q .; then echo "$file"; fi
            done
          } | UNIT=$unit awk '!/^\/etc\/(init[.]d|rc[.]d|systemd\/system[.]control)\// { print ENVIRON["UNIT"] "=" $0; exit }' |
            while read -r edit; do
              printf 'edited %s\n' "$edit"
              if package=$(pending_package); then printf 'updated %s %s\n' "$package" "$edit"; fi
            done
          for file in $(unusable_tls_files); do printf 'unusable %s=%s\n' "$unit" "$file"; done
        done 2>/dev/null
        if [ -e /run/patch-stopped-units ]; then awk 'NF { print "stopped", $1 }' /run/patch-stopped-units; fi
        services=$(systemctl show -p Id,ActiveState,SubState,NRestarts,Type,Transient,TriggeredBy,BusName,StopWhenUnneeded,UnitFileState,FragmentPath,WantedBy,RequiredBy,BoundBy,UpheldBy '*.service' '*.socket' '*.timer') || exit
        printf '%s\n' "$services" | awk -v RS= -F '\n' '{
          split("", unit)
          for (i = 1; i <= NF; i++) { split($i, pair, "="); unit[pair[1]] = pair[2] }
          enabled = unit["UnitFileState"] ~ /^(enabled|generated)$/ && (unit["WantedBy"] unit["RequiredBy"]) != ""
          job = unit["Type"] == "oneshot" || unit["Transient"] == "yes"
          on_demand = unit["TriggeredBy"] != "" || unit["StopWhenUnneeded"] == "yes" || (unit["BusName"] != "" && !enabled)
          session = unit["Id"] ~ /^user@|getty[@.]|^volant-agent/
          running = (unit["Id"] ~ /[.]service$/) ? (unit["SubState"] == "running") : (enabled && unit["ActiveState"] == "active")
          if (unit["NRestarts"] > 0 || unit["SubState"] == "auto-restart") print "worker", unit["Id"]
          if (!running || job || on_demand || session) next
          print "running", unit["Id"]
          if (unit["UnitFileState"] == "enabled") print "enabled", unit["Id"]
          wanted = (unit["WantedBy"] unit["RequiredBy"] unit["BoundBy"] unit["UpheldBy"]) != ""
          disabled = unit["UnitFileState"] ~ /^(disabled|generated|linked|linked-runtime)$/
          static = unit["UnitFileState"] ~ /^(static|indirect)$/
          packaged = unit["FragmentPath"] ~ "^(/usr)?/lib/"  # programs start these, as with rpc-statd
          if (!wanted && (disabled || (static && !packaged))) print "disabled", unit["Id"]
          if (unit["UnitFileState"] == "enabled-runtime") print "runtime", unit["Id"]
        }' | sort | while read -r label unit; do
          if [ "$label" = runtime ]; then  # generators have other directories, and run at each boot
            find /run/systemd/system -path '*.target.*/*' -printf '%f\n' | grep -qxF -- "$unit" || continue
            label=disabled
          fi
          if [ "$label" = worker ]; then
            exits=$(journalctl -qb --since=-1d -o cat _PID=1 UNIT="$unit" | grep -E ': (Failed with result|Deactivated successfully|Succeeded)')
            case $exits in '' | *': Failed'*) continue ;; esac
          fi
          printf '%s %s\n' "$label" "$unit"
        done
      register: units_before
      changed_when: false
      check_mode: false

    - name: Check that no update restarts a service with untested edits
      ansible.builtin.assert:
        that: untested | length == 0
        fail_msg: >-
          Nothing was installed, because an update may restart these units with a configuration that changed after their start:
          {{ untested | map('join', ' ') | join(', ') }}. Restart them yourself, or add them to patch_ignore_edited.
        quiet: true
      vars:
        exempt: "({{ (servers + may_be_edited | list) | join('|') | replace('*', '.*') }})([.]service)?$"
        untested: >-
          {{ before | regex_findall('(?m)^updated ([^ ]+) ([^=]+)=(.+)') | map('list') | selectattr(0, 'match', names_regex)
          | rejectattr(1, 'match', exempt) | list }}
      when: not ansible_check_mode

    # The script of a package restarts its server, whatever the configuration is.
    - name: Test the configuration of servers that have an update
      ansible.builtin.shell: &test_servers |
        # Fails if the host or a running service might not start again: its configuration is missing, invalid, or edited and untested.
        PATH=$PATH:/usr/sbin:/sbin
        options() { tr '\0' ' ' <"/proc/$pid/cmdline" | grep -oE " $1 [^ ]+"; }
        variables() {
          systemctl show -p Environment --value "$unit" | xargs -r printf '%s\n'
          systemctl show -p EnvironmentFiles --value "$unit" | sed 's/ (ignore_errors=.*//' |
            xargs -r grep -hsE '^\s*\w+\s*=' | sed -E "s/^\s*(\w+)\s*=\s*/\1=/; s/\s+$//; s/^(\w+=)[\"'](.*)[\"']$/\1\2/"
        }
        as_unit() { variables | { while read -r variable; do export "$variable"; done; "$@"; }; }
        alternative='add it to patch_no_restart and set patch_reboot=false'
        if [ -n "$UPDATES" ]; then alternative='select other packages with patch_packages'; fi
        refuse() { echo "$unit $1. Repair it, or $alternative." >&2; exit 1; }
        required_paths() {  # without patterns and those in /run, which a start may create
          systemctl show -p ExecStartPre,ExecStart,EnvironmentFiles,WorkingDirectory,RootDirectory,RootImage,BindPaths,BindReadOnlyPaths -- "$unit" | awk '
            /^(Root|Bind)[A-Za-z]+=./ { has_own_mounts = 1 }
            /^Exec/ && /ignore_errors=no/ { sub(/ ; argv.*/, ""); sub(/.* path=/, "Program=") }
            /=(\/var)?\/run\/|[*?[]/ { next }
            sub(/^EnvironmentFiles=/, "") && sub(/ \(ignore_errors=no\)$/, "") { print }
            sub(/^(WorkingDirectory|Program)=\//, "/") { paths = paths $0 "\n" }
            END { if (!has_own_mounts) printf "%s", paths }'
        }
        removed_accounts() {
          [ "$(systemctl show -p DynamicUser --value -- "$unit")" != yes ] || return
          systemctl show -p User,Group,SupplementaryGroups -- "$unit" | while IFS='=' read -r setting accounts; do
            printf '%s\n' "$accounts" | if [ "$setting" = SupplementaryGroups ]; then xargs -rn 1; else cat; fi |
              grep . | while read -r account; do
                case $setting in
                  User) getent passwd "$account" >/dev/null || echo "the user $account" ;;
                  *) getent group "$account" >/dev/null || echo "the group $account" ;;
                esac
              done
          done
        }
        removed_libraries() (  # that unchanged code still names; ldd could run untrusted code as root
          group=$(systemctl show -p ControlGroup --value -- "$unit")
          [ -n "$group" ] || exit
          if [ "$(systemctl show -p KillMode --value -- "$unit")" = process ]; then  # the others are jobs, as with cron
            pids=$(systemctl show -p MainPID --value -- "$unit")
          else
            pids=$(cat "/sys/fs/cgroup$group/cgroup.procs" "/sys/fs/cgroup/systemd$group/cgroup.procs" 2>/dev/null)
          fi
          for pid in $pids; do
            code=$(sed -nE 's,^[^ ]+ ..x. [^/]*/,,p' "/proc/$pid/maps")
            cd "/proc/$pid/root" || continue
            printf '%s\n' "$code" | sed -nE 's,^((usr|opt|lib[0-9]*)/.*) \(deleted\)$,\1,p' | while read -r library; do
              # libx.so.1.2 may be required as libx.so.1 or libx.so.
              while [ ! -e "$library" ] && [ ! -L "$library" ]; do
                name=${library##*/}
                case $name in *.so | *.so.*) ;; *) break ;; esac
                if ldconfig -p | awk '{ print $1 }' | grep -qxF -- "$name"; then break; fi  # it has moved
                users=$(printf '%s\n' "$code" | xargs -rd '\n' grep -D skip -lszxF -- "$name")
                if [ -n "$users" ]; then echo "/$library"; break; fi
                library=${library%.*}
              done
            done
          done 2>/dev/null
        )
        doubtful_mounts() {  # the local ones that a boot requires, if they are not mounted or their source is gone
          findmnt --fstab -rn -o SOURCE,TARGET,FSTYPE,OPTIONS | while read -r source target type flags; do
            source=$(env printf %b "$source") target=$(env printf %b "$target")
            case ,$flags, in *,noauto,* | *,nofail,* | *,_netdev,* | *,x-systemd.automount,*) continue ;; esac
            case $type in swap | nfs* | cifs | smb* | *ceph | *glusterfs | *sshfs) continue ;; esac
            [ "$target" != / ] || continue
            case $source in
              /dev/* | *UUID=* | *LABEL=*)
                [ ! -e /run/systemd/container ] || continue  # systemd ignores devices there
                [ -e "$(findfs "$source")" ] ;;
            esac && findmnt -M "$target" >/dev/null || printf ' %s' "$target"
          done
        }
        awaits_update() {  # of its own package, if that matches $UPDATES
          [ -n "$UPDATES" ] && systemctl -q is-active -- "$unit" || return
          file=$(systemctl show -p FragmentPath --value -- "$unit")
          if [ -s /var/lib/dpkg/status ]; then
            package=$(dpkg-query -S "$file" "${file#/usr}" 2>/dev/null | head -n 1 | cut -d : -f 1)
            [ -n "$package" ] && apt-get --simulate --only-upgrade install "$package" | grep -qF "Inst $package [" || return
          else
            package=$(rpm -qf --qf '%{NAME}' "$file") || return
            dnf -qC check-update "$package" >/dev/null
            [ $? = 100 ] || return
          fi
          printf '%s\n' "$package" "${package%-*}" | grep -qE "^$UPDATES"  # nginx-common has the unit of nginx
        }
        taken_port() {  # reads a configuration; its test and a reload succeed although another program has a port
          sed -nE 's/^([^#]*[{;])?\s*(listen|bind)\s+(\S*:)?([0-9]+)([[:space:];].*)?$/\4/p' | sort -u | while read -r port; do
            users=$(ss -Hltnp "sport = :$port" 2>/dev/null)
            case $users in '' | *"((\"$name\""* | *'("systemd"'*) ;; *) echo "$port" ;; esac
          done | head -n 1
        }
        encrypted_key() {  # reads the names of the configuration files of Apache
          files=$(grep -oE ' /.*')
          [ -n "$files" ] || return
          if grep -hiE '^\s*SSLPassPhraseDialog\s+"?(exec:|[|])' $files | grep -qvE 'ask-for-passphrase|httpd-ssl-pass-dialog'; then return; fi
          sed -nE 's,^\s*SSLCertificate(Key)?File\s+"?(/[^"[:space:]]+).*,\2,Ip' $files |
            xargs -rd '\n' grep -lsE '^(-----BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED)' | head -n 1
        }
        [ -d /run/systemd/system ] || exit 0
        set -f
        if [ "$REBOOTS" = yes ] && mounts=$(doubtful_mounts) && [ -n "$mounts" ]; then
          echo "/etc/fstab requires file systems that are not mounted or have no device:$mounts. Repair them, add nofail, or set patch_reboot=false." >&2
          exit 1
        fi
        for unit in $RESTARTS; do
          if [ "$REBOOTS" = yes ] && systemctl -q is-active -- "$unit"; then  # an update may have renamed or disabled it
            case $(systemctl is-enabled -- "$unit" 2>/dev/null) in
              '' | not-found | masked*) refuse 'would not start, because its unit file is gone or masked' ;;
              disabled) if printf '%s\n' $ENABLED | grep -qxF -- "$unit"; then refuse 'is no longer enabled'; fi ;;
            esac
          fi
          required_paths | while read -r path; do
            if LC_ALL=C stat -L "$path" 2>&1 | grep -q 'No such file'; then refuse "would not start without $path"; fi
          done || exit
          removed=$({ removed_accounts; removed_libraries; } | head -n 1)
          if [ -n "$removed" ]; then refuse "would not start without $removed"; fi
        done
        for unit in $(systemctl show -p Id --value $SERVERS); do
          [ "$REBOOTS" = yes ] || printf '%s\n' $RESTARTS | grep -qxF "$unit" || awaits_update || continue
          pid=$(systemctl show -p MainPID --value "$unit")
          [ "${pid:-0}" != 0 ] || continue
          name=$(cat "/proc/$pid/comm")
          program=$(readlink "/proc/$pid/exe" | sed 's/ (deleted)$//')
          [ -x "$program" ] || program=$(command -v "$name") || continue
          case $name in
            nginx | openresty) as_unit "$program" -t $(options '-[cp]') -g "$(tr '\0' ' ' <"/proc/$pid/cmdline" | sed -nE 's/.* -g (.*;).*/\1/p')" ;;
            haproxy) as_unit "$program" -c $(options -f) ;;
            apache2) as_unit apache2ctl -t $(options '-[dfD]') ;;
            httpd) as_unit "$program" -t $(options '-[dfD]') ;;
            sshd) as_unit "$program" -t $(options -f) ;;
            php-fpm*) as_unit "$program" -t -R $(tr '\0' ' ' <"/proc/$pid/cmdline" | sed -nE 's/.*master process \((.+)\).*/-y \1/p') ;;
            named) ! command -v named-checkconf || errors=$(named-checkconf -z $(options -t) $(options -c | cut -c 5-)) || { echo "$errors" | grep -v 'loaded serial' >&2; false; } ;;
            squid) as_unit "$program" -k parse $(options -f) ;;
            freeradius | radiusd) as_unit "$program" -C -l stdout $(options '-[dDn]') ;;
            varnishd)
              stores=$(options -s | sed -n 's/=.*/=malloc/p')  # VCL needs their names, not their files
              [ -z "$(options -f)" ] || errors=$(as_unit "$program" -C $(options '-[fjpE]') $stores 2>&1) || { echo "$errors" >&2; false; } ;;
            *) continue ;;
          esac || refuse 'fails its configuration test'
          port= key=
          case $name in
            nginx | openresty) port=$(as_unit "$program" -qT $(options '-[cp]') 2>/dev/null | taken_port) ;;
            haproxy) port=$(for file in $(options -f | cut -c 5-); do find -H "$file" -type f -exec cat {} +; done | taken_port) ;;
            apache2) key=$(as_unit apache2ctl -t -D DUMP_INCLUDES $(options '-[dfD]') 2>/dev/null | encrypted_key) ;;
            httpd) key=$(as_unit "$program" -t -D DUMP_INCLUDES $(options '-[dfD]') 2>/dev/null | encrypted_key) ;;
          esac
          if [ -n "$port" ]; then refuse "could not listen on port $port, which another program uses"; fi
          if [ -n "$key" ]; then refuse "would wait for the passphrase of $key"; fi
          tested="$tested $unit"
        done
        for edit in $UNUSABLE $EDITS; do
          unit=${edit%%=*}
          printf '%s\n' $RESTARTS | grep -qxF "$unit" || continue
          if printf '%s\n' $tested $MAY_BE_EDITED | grep -qxF -e "$unit" -e "${unit%.service}"; then continue; fi
          if printf '%s\n' $UNUSABLE | grep -qxF -- "$edit"; then
            refuse "could not load ${edit#*=}, which is missing, empty, or has the wrong owner or mode"
          fi
          echo "${edit#*=} changed after systemd last started or reloaded $unit. Restart it yourself, or add it to patch_ignore_edited." >&2
          exit 1
        done
      environment:
        SERVERS: "{{ servers | join(' ') }}"
        UPDATES: "{{ names_regex }}"
      register: early_tests
      changed_when: false
      check_mode: false
      failed_when: early_tests.stderr is undefined

    - name: Check that the servers would survive their update
      ansible.builtin.assert:
        that: early_tests.rc == 0
        fail_msg: "Nothing was installed. {{ early_tests.stderr_lines | default([]) | reverse | join(' | ') }}"
        quiet: true
      when: not ansible_check_mode and early_tests.rc is defined

    # The tasks below skip a package that is not installed, and so would skip a misspelled name.
    - name: Check that the named packages exist
      ansible.builtin.shell: |
        # Fails for a package that is neither installed nor available.
        set -f
        for name in $NAMES; do
          apt-cache show "$name" >/dev/null || { echo "No package matches $name" >&2; exit 1; }
        done
      environment:
        NAMES: "{{ names | join(' ') }}"
      register: known_names
      changed_when: false
      check_mode: false
      when: uses_apt | bool and security_only | bool and names | length > 0

    # Without force_apt_get, the module prefers aptitude, which removes unused packages.
    # fail_on_autoremove keeps apt-get from doing the same where APT::Get::AutomaticRemove is set.
    - name: Install all updates with apt
      ansible.builtin.apt:
        upgrade: safe
        force_apt_get: true
        fail_on_autoremove: true
      environment: &without_needrestart  # its hook would ignore patch_no_restart
        NEEDRESTART_SUSPEND: "1"
      register: all_apt
      when: uses_apt | bool and not security_only | bool and names | length == 0

    # A package counts if any version above the installed one, which has ***, is a security update.
    # This refreshes a copy of the lists, without hooks, because a plan does not refresh those of the host.
    - name: List the security updates
      ansible.builtin.shell: |
        # Prints the names of the packages.
        export LC_ALL=C
        copy=$(mktemp -d -p /var/tmp) || exit
        trap 'rm -rf "$copy"' EXIT
        cp -a /var/lib/apt/. "$copy"
        fresh="-o Dir::State::Lists=$copy/lists -o Dir::Cache=$copy"
        echo '#clear APT::Update;' | apt-get -c /dev/stdin $fresh -qq -o APT::Update::Error-Mode=any update >/dev/null || exit

        LISTS=$(apt-get $fresh indextargets --format '$(DESCRIPTION)|$(SUITE)|$(CODENAME)|$(LABEL)|' | grep -iE '[-|]security\|' | cut -d '|' -f 1)
        if [ -z "$LISTS" ]; then echo 'apt has no source of security updates, or it is empty' >&2; exit 1; fi
        export LISTS
        simulation=$(apt-get $fresh --simulate --with-new-pkgs upgrade) || exit
        printf '%s\n' "$simulation" | awk '$1 == "Inst" && $3 ~ /^\[/ { print $2 }' | xargs -r apt-cache $fresh policy | awk '
          /^[^ ]/ { name = $1; sub(/:$/, "", name); newer = 1 }
          $1 == "***" { newer = 0 }
          newer && sub(/^ +-?[0-9]+ /, "") && index(ENVIRON["LISTS"], $0) { print name; newer = 0 }'
      register: security
      changed_when: false
      check_mode: false
      when: uses_apt | bool and security_only | bool

    # The apt module marks the packages that it is given as manually installed, so autoremove would
    # keep them forever. Without fail_on_autoremove, it removes those that conflict with an update.
    - name: Install selected updates with apt
      when: uses_apt | bool and (security_only | bool or names | length > 0)
      block:
        - name: Save the marks of automatically installed packages
          ansible.builtin.shell: apt-mark showauto >/run/patch-auto-packages
          changed_when: false
          when: not ansible_check_mode

        - name: Install security updates with apt
          ansible.builtin.apt:
            name: "{{ fixes | select('match', names_regex) | sort }}"
            state: latest
            only_upgrade: true
            fail_on_autoremove: true
          vars:
            fixes: "{{ security.stdout_lines | default([]) }}"
          environment: *without_needrestart
          register: security_apt
          when: security_only | bool

        - name: Install the named updates with apt
          ansible.builtin.apt:
            name: "{{ names }}"
            state: latest
            only_upgrade: true
            force_apt_get: true  # the name "*" is an upgrade of all packages
            fail_on_autoremove: true
          environment: *without_needrestart
          register: named_apt
          when: not security_only | bool

      always:
        - name: Restore the marks of automatically installed packages
          ansible.builtin.shell: apt-mark showmanual | grep -xFf /run/patch-auto-packages | xargs -r apt-mark auto
          changed_when: false
          when: not ansible_check_mode

    - name: Find what apt has left out
      ansible.builtin.shell: |
        # Prints "held NAME" for a blocked update, also "security NAME", "unfinished NAME", and
        # "unknown KIND: REASON" if the sources cannot show that there is no other update.
        export LC_ALL=C
        sources() {  # prints the start of the file names, the scheme and the name of each; takes options of apt
          apt-get "$@" indextargets --no-release-info --format '$(FILENAME) $(METAKEY) $(REPO_URI) $(RELEASE)' 'Identifier: Packages' |
            while read -r prefix key uri release; do
              for _ in $(echo "$key" | tr / ' '); do prefix=${prefix%_*}; done
              site=$(echo "$uri" | sed -nE 's,^[^/]*://([^/]*@)?([^/:]+).*,\2,p')  # the rest may have credentials
              echo "$prefix ${uri%%:*} ${site:-a local repository} ($release)"
            done | sort -u
        }
        describe() {  # reads sources, and prints their properties and names
          field() { sed -n "s/^$1: *//p" "$file" 2>/dev/null | head -n 1; }
          seconds() { [ -z "$1" ] || date -d "$1" +%s; }
          while read -r prefix scheme name; do
            file=${prefix}_InRelease signed=1
            [ -e "$file" ] || { file=${prefix}_Release; [ -e "$file.gpg" ] || signed=0; }
            case $scheme in cdrom) continue ;; file | copy) signed=1 ;; esac
            fixes=$({ field Suite; field Codename; field Label; } | grep -ciE '(^|-)security$')
            echo "$signed|$fixes|$(seconds "$(field Date)")|$(seconds "$(field Valid-Until)")|$(field Origin)|$(field Suite)|$name"
          done
        }
        doubts() {  # a release or a third party is old by design, so only some suites must be recent
          sources "$@" | describe | awk -F '|' -v now="$(date +%s)" '
            function doubt(kind, reason, of_fixes) {
              if (index(ENVIRON["IGNORED"], kind) || (ENVIRON["SECURITY_ONLY"] == "yes" && !of_fixes)) return
              print "unknown " kind ": " reason "."
            }
            function check_age(i, limit) {
              if (date[i] == 0) doubt("frozen", "The package list of " name[i] " has no date", fixes[i])
              else if (days[i] >= limit) doubt("frozen", "The package list of " name[i] " was published " days[i] " days ago", fixes[i])
            }
            { fixes[NR] = $2 + 0; date[NR] = $3 + 0; days[NR] = int((now - $3) / 86400); origin[NR] = $5; suite[NR] = $6; name[NR] = $7 }
            !$1 { doubt("unsigned", "The package list of " $7 " has no verified signature", $2) }
            $4 != "" && $4 < now { doubt("frozen", "The package list of " $7 " has expired", $2) }
            date[NR] > date[newest] { newest = NR }
            $2 && date[NR] >= date[newest_fixes] { newest_fixes = NR }
            $2 && days[NR] < 30 { maintained[$5] = 1 }
            END {
              if (newest_fixes) check_age(newest_fixes, 30); else if (newest) check_age(newest, 180)
              for (i = 1; i <= NR; i++) if (maintained[origin[i]] && suite[i] ~ /^[a-z]+-updates$/) check_age(i, 30)
            }'
        }
        if [ -z "$(sources)" ]; then echo 'apt has no package sources' >&2; exit 1; fi
        copy=$(mktemp -d -p /var/tmp) || exit
        trap 'rm -rf "$copy"' EXIT
        if [ -n "$(doubts)" ]; then  # a plan does not refresh the lists of the host, so try a fresh copy
          cp -a /var/lib/apt/. "$copy"
          fresh="-o Dir::State::Lists=$copy/lists -o Dir::Cache=$copy"
          echo '#clear APT::Update;' | apt-get -c /dev/stdin $fresh -qq -o APT::Update::Error-Mode=any update >/dev/null || exit
          doubts $fresh
        fi

        LISTS=$(apt-get indextargets --format '$(DESCRIPTION)|$(SUITE)|$(CODENAME)|$(LABEL)|' | grep -iE '[-|]security\|' | cut -d '|' -f 1)
        simulation=$(apt-get --simulate --with-new-pkgs -o APT::Get::Always-Include-Phased-Updates=true upgrade) || exit
        POSSIBLE=$(printf '%s\n' "$simulation" | awk '$1 == "Inst" { printf " %s ", $2 }')
        export LISTS POSSIBLE
        states=$(dpkg-query -W -f '${db:Status-Status} ${binary:Package}\n') || exit
        printf '%s\n' "$states" | awk '/^(half-|unpacked)/ { print "unfinished", $2 }'
        printf '%s\n' "$states" | awk '$1 == "installed" { print $2 }' | xargs apt-cache policy | awk '
          /^[^ ]/ { name = $1; sub(/:$/, "", name); newer = security = 0 }
          $1 == "Candidate:" { candidate = $2 }
          $1 == "***" && newer && !index(ENVIRON["POSSIBLE"], " " name " ") {
            pinned = $3 > 990
            if (security || pinned || candidate "" != $2 "") print "held", name
            if (security) print "security", name
          }
          NF > 2 && sub(/^ +-?[0-9]+ /, "") { newer = 1; if (index(ENVIRON["LISTS"], $0)) security = 1 }'
      environment:
        IGNORED: "{{ ignored_doubts | join(' ') }}"
        SECURITY_ONLY: "{{ 'yes' if security_only | bool else 'no' }}"
      register: apt_lists
      changed_when: false
      check_mode: false
      when: uses_apt | bool

    # This uses a copy of the cache, because a plan does not refresh that of the host.
    - name: Examine the package lists of dnf
      ansible.builtin.shell: |
        # Checks the names, and prints "named NAME", "held NAME", "security NAME", "no advisories"
        # and "unknown frozen: REASON".
        export LC_ALL=C
        case $MANAGER in
          dnf5) own=/var/cache/libdnf5 unlocked='--setopt=disable_excludes=*' ;;
          *) own=/var/cache/dnf unlocked='--disableexcludes=all --disableplugin=versionlock' ;;
        esac
        copy=$(mktemp -d -p /var/tmp) || exit
        trap 'rm -rf "$copy"' EXIT
        cd "$own" 2>/dev/null && cp -a --parents ./*/repodata ./*/solv ./*.solv* "$copy" 2>/dev/null
        set -f
        private="--setopt=cachedir=$copy --setopt=system_cachedir=$copy --setopt=logdir=$copy"
        if [ "$MANAGER" = dnf5 ]; then private="$private --setopt=persistdir=$copy"; fi  # it has the lock of the system
        query() { dnf -qy $private "$@"; }
        upgrades() { query repoquery --upgrades --qf='%{name}\n' "$@"; }
        possible=$(upgrades --refresh '--setopt=*.skip_if_unavailable=False') || exit

        for name in $NAMES; do
          if rpm -q --whatprovides "$name" >/dev/null; then continue; fi
          regex=$(printf '%s\n' "$name" | sed 's/[*]/.*/g; s/?/./g')  # list ignores case, and an upgrade does not
          query $unlocked list "$name" | grep -q "^$regex" || { echo "No package matches $name" >&2; exit 1; }
        done
        if [ -n "$NAMES" ]; then query repoquery $unlocked --upgrades --qf='named %{name}\n' $NAMES || exit; fi

        all=$(upgrades $unlocked) || exit
        if held=$(printf '%s\n' $all | grep . | grep -vxF "$possible"); then
          fixes=$(query $unlocked updateinfo list --security) || exit  # dnf5 takes no package names here
          printf 'held %s\n' $held
          echo "$fixes" | sed -nE 's/.* ([^ ]+)-[^ -]+-[^ -]+\.[^ .]+( .*)?$/\1/p' | grep -xF "$held" | sed 's/^/security /'
        fi

        # The newest repository of the distribution must be recent. Others may be old by design.
        cached() { find "$copy" -path "$copy/$1-????????????????/repodata/*$2*" -printf '%T@ %h\n' | sort -n | tail -n 1 | cut -d ' ' -f 2; }
        published() { tr '<' '\n' <"$(cached "$1" primary)/repomd.xml" | awk -F '[>.]' '/^data / { own = /type=.primary. *>/ } own && /^timestamp>/ { print $2 }'; }
        core=$(query $unlocked repoquery --qf='%{repoid}\n' rpm glibc kernel) || exit
        dated=$core
        if [ -z "$core" ] && rpm -q glibc >/dev/null; then
          echo 'unknown frozen: No enabled repository has the packages of the distribution.'
        elif [ -z "$core" ]; then
          enabled=$(query repolist | awk 'NR > 1 { print $1 }')
          dated=$(for repo in $enabled; do [ -z "$(cached "$repo" updateinfo)" ] || echo "$repo"; done | grep .) || dated=$enabled
        fi
        for repo in $dated; do echo "0$(published "$repo") $repo"; done | sort -n | tail -n 1 | awk -v now="$(date +%s)" '
          { days = int((now - $1) / 86400) }
          days >= 30 { print "unknown frozen: The package list of the repository " $2 ($1 > 0 ? " was published " days " days ago." : " has no date.") }'
        if grep -qsE '^ID=.?amzn.?$' /etc/os-release && [ "$(cat /etc/dnf/vars/releasever /etc/yum/vars/releasever 2>/dev/null | head -n 1)" != latest ]; then
          echo 'unknown frozen: Amazon Linux is locked to one release, because /etc/dnf/vars/releasever does not contain latest.'
        fi

        # Without advisories, as on CentOS Stream, dnf finds no security update and reports success.
        [ "$SECURITY_ONLY" = yes ] || exit 0
        repos=$(for repo in $core; do echo "--repo=$repo"; done)
        if query $repos updateinfo list --all | grep -qE '/Sec\.| (security|bugfix|enhancement) '; then exit 0; fi
        query $repos check-update >/dev/null
        case $? in 0) ;; 100) echo no advisories ;; *) exit 1 ;; esac
      environment:
        MANAGER: "{{ ansible_facts.pkg_mgr }}"
        NAMES: "{{ names | reject('match', '@') | join(' ') }}"  # dnf checks its groups
        SECURITY_ONLY: "{{ 'yes' if security_only | bool else 'no' }}"
      register: dnf_lists
      changed_when: false
      check_mode: false
      when: not uses_apt | bool

    - name: Check that dnf can identify security updates
      ansible.builtin.fail:
        msg: dnf has no security advisories for this distribution. Run without patch_security_only.
      when: "'no advisories' in dnf_lists.stdout_lines | default([])"

    - name: Install updates with dnf
      ansible.builtin.dnf:
        name: "{{ names or '*' }}"
        state: latest
        update_only: true
        update_cache: true
        security: "{{ security_only }}"
      register: all_dnf
      when: not uses_apt | bool

    # With best=False, dnf skips an update whose dependencies it cannot install, and succeeds.
    # It also ignores one for a package that is in a repository with a better priority.
    # An update that is only newer than the plan is not blocked.
    - name: Find what dnf has left out
      ansible.builtin.shell: |
        # Prints "held NAME", "security NAME", and "incomplete NAME" for an unfinished upgrade.
        export LC_ALL=C
        dnf -qy --disablerepo='*' repoquery --duplicates --qf='incomplete %{name}\n' || exit
        # dnf succeeds although a script of a package has failed. Reinstalling the package repeats it.
        last_transaction() {  # the history of dnf5 lacks the output of scripts
          if [ "$MANAGER" != dnf5 ]; then dnf -q history info last; return; fi
          cat /var/log/dnf5.log.1 /var/log/dnf5.log 2>/dev/null |
            awk '/RPM callback transaction start/ { failed = "" } /scriptlet failed/ { failed = failed $0 "\n" } END { printf "%s", failed }'
        }
        last_transaction | sed -nE 's/.*%post(trans)?[(](.+)-[^-]+-[^-]+[)] scriptlet failed.*/incomplete \2/p'
        newest() { dnf -qy repoquery "$@" --upgrades --latest-limit=1 --qf='%{name} %{evr}\n'; }
        allowed=$(newest) || exit
        pending=$(echo "$allowed" | cut -d ' ' -f 1 | grep .)
        # An exclude may allow one update, and block the next. As a security update, dnf5 then installs neither.
        case $MANAGER in
          dnf5) unlocked='--setopt=disable_excludes=*' ;;
          *) unlocked='--disableexcludes=all --disableplugin=versionlock' ;;
        esac
        set -f
        all=$(newest $unlocked) || exit
        if held=$(echo "$all" | grep -vxF "$allowed" | cut -d ' ' -f 1 | grep .); then
          fixes=$(dnf -qy $unlocked updateinfo list --security) || exit
          printf 'held %s\n' $held
          echo "$fixes" | sed -nE 's/.* ([^ ]+)-[^ -]+-[^ -]+\.[^ .]+( .*)?$/\1/p' | grep -xF "$held" | sed 's/^/security /'
        fi
        [ -n "$pending" ] || exit 0
        skipped=$(dnf --assumeno --setopt=best=False upgrade |
          awk '/^[A-Z]/ { skipping = /^Skipping packages/ } skipping && /^ [^ ]/ { print $1 }' |
          grep -xF "$pending")
        offered() { dnf -qy "$@" check-update | sed -nE 's/^([^ ]+)\.[^ .]+( .*)?$/\1/p'; }
        hidden=$(offered '--setopt=*.priority=99' | grep -xF "$pending") && hidden=$(echo "$hidden" | grep -vxF "$(offered)")
        [ -n "$skipped$hidden" ] || exit 0
        printf 'held %s\n' $skipped $hidden
        fixes=$(dnf -qy updateinfo list --security) || exit  # repoquery also counts installed fixes
        echo "$fixes" | sed -nE 's/.* ([^ ]+)-[^ -]+-[^ -]+\.[^ .]+( .*)?$/\1/p' | grep -xF -e "$skipped" -e "$hidden" | sed 's/^/security /'
      environment:
        MANAGER: "{{ ansible_facts.pkg_mgr }}"
      register: dnf_left
      changed_when: false
      when: not uses_apt | bool and not ansible_check_mode

    # A "manual" unit cannot be restarted safely, and fails the host. A "leftover" is only reported:
    # its restart would affect a unit in patch_no_restart, or its old process is a job or a session.
    - name: Find what still runs old code
      ansible.builtin.shell: &find_outdated |
        # Prints "reboot REASON", "restart UNIT", "manual UNIT", "leftover UNIT", "manager UNIT", "reexec"
        # and "unknown KIND: REASON".
        export LC_ALL=C
        flavor() { echo "$1" | sed -E 's/^([0-9][^-]*-)+//; s/^[0-9][^+]*(uek|\.rt|elrepo)[^+]*/\1/; s/^[0-9][^+]*//'; }
        started() { sed 's/.*) //' "/proc/$1/stat" | cut -d ' ' -f 20; }
        differs() { [ "$(stat -L -c %d:%i "/proc/$1/$2")" != "$(stat -L -c %d:%i "/proc/1/$2")" ]; }
        booted=$(sed -n 's/^btime //p' /proc/stat)
        with_old_program() {
          grep -HsE '^[^ ]+ ..x. .* \(deleted\)$' /proc/[0-9]*/maps | sed -E 's,^/proc/([0-9]+)/[^/]*(.*) \(deleted\)$,\1 \2,' | while read -r pid file; do
            case $file in
              /tmp/* | /var/tmp/* | /dev/* | /run/* | */[#]*) ;;
              /usr/* | /lib/* | /lib32/* | /lib64/* | /bin/* | /sbin/* | /opt/*) echo "$pid" ;;
              /*) if [ -e "/proc/$pid/root$file" ]; then echo "$pid"; fi ;;  # temporary code has no successor
            esac
          done
        }
        absolute() { case $1 in /*) echo "$1" ;; *) realpath -ms -- "$(readlink "/proc/$pid/cwd")/$1" ;; esac; }
        python_path() {
          echo .
          tr '\n\0' ' \n' <"/proc/$pid/environ" | sed -n 's/^PYTHONPATH=//p' | tr : '\n'
          versioned=$(readlink "/proc/$pid/exe" | sed -E 's,.*/(platform-)?,,')
          own=$(dirname "$(dirname "$(command_line | head -n 1)")")
          if [ "$own" = /usr ]; then own=/usr/local; fi
          for prefix in "$own" /usr/local /usr; do
            for lib in "lib64/$versioned" "lib/$versioned" lib/python3; do printf '%s\n' "$prefix/$lib/site-packages" "$prefix/$lib/dist-packages"; done
          done
        }
        code_files() {  # reads lines of "KIND NAME"
          while read -r kind name; do
            case $kind:$name in
              module:* | application:*)
                if [ "$kind" = module ]; then entry=__main__; else entry=__init__; fi
                python_path | while read -r location; do
                  base=$(absolute "${location:-.}/$name")
                  for file in "$base/$entry.py" "$base.py"; do if [ -f "/proc/$pid/root$file" ]; then echo "$file"; fi; done
                done | head -n 1 ;;
              jar:*[*]) for file in "/proc/$pid/root$(absolute "${name%?}")"/*.jar; do echo "${file#/proc/*/root}"; done ;;
              *) absolute "$name" ;;
            esac
          done
        }
        imported_names() {  # reads files, and prints the words of their import statements as paths
          xargs -rd '\n' head -v -c 1M | awk -v suffix="$suffix" '
            /^==> .* <==$/ { file = substr($0, 5, length($0) - 8) }
            /^[ \t]*(import|from|use|require|require_relative)[ (]/ {
              sub(/[#;].*/, ""); gsub(/[^A-Za-z0-9_.\/:-]+/, " "); gsub(/::/, "/")
              for (i = 2; i <= NF; i++) {
                if (suffix != ".py") { print ($1 == "require_relative" ? file "/../" : "") $i; continue }
                name = ($1 == "from" && i > 2) ? $2 "/" $i : $i
                path = (name ~ /^[.]/) ? file "/" : ""
                while (sub(/^[.]/, "", name)) path = path "../"
                count = split(name, parts, "[./]")
                for (j = 1; j <= count; j++) if (parts[j] != "") { print path parts[j]; path = path parts[j] "/" }
              }
            }' | sed -E ':up; s,/[^/]+/[.][.]/,/,; t up' | sort -u
        }
        node_names() {  # the same for Node.js, where a package.json stands for its package
          while read -r file; do
            head -c 1M "$file" | case $file in
              */package.json) tr -d ' \t\r\n' | grep -aoE '"dependencies":[{][^}]*' | cut -d '{' -f 2 | grep -aoE '"[[:alnum:]_@./-]+":' | tr -d '":' ;;
              *) tr "'" '"' | grep -aoE '\b(require|import|from)[ (]*"[[:alnum:]_@./-]+' | cut -d '"' -f 2 ;;
            esac | sed -E '\,^[./],s,[.][cm]?js$,,; s,^(@[^/]+/[^/]+|[^@./][^/]*)/.*,\1,' | while read -r name; do
              directory=${file%/*}
              case $name in .*) realpath -ms -- "$directory/$name"; continue ;; esac
              while [ -n "${directory#"$root"}" ]; do
                if [ -e "$directory/node_modules/$name" ]; then name=$directory/node_modules/$name; break; fi
                directory=${directory%/*}
              done
              echo "$name"
            done
          done | sort -u
        }
        php_names() {  # each may be relative to __DIR__
          xargs -rd '\n' grep -sHoE "[\"'][[:alnum:]_./-]+[.]php[\"']" | sed -E "s,^(.*)/[^/]*:[\"'](.*)[.]php.$,\2\n\1/\2," |
            sed -E ':a; s,/[.]?/,/,; ta; s,/[^/.][^/]*/[.][.]/,/,; ta' | sort -u
        }
        imports() (  # prints the installed modules that a script imports, also through others
          root=/proc/$pid/root new=/proc/$pid/root$1 seen=
          case $(command_line | head -n 1 | sed 's,.*/,,') in
            *python*) suffix=.py patterns=$(python_path) ;;
            perl*) suffix=.pm patterns='/usr/local/share/perl/* /usr/local/share/perl5/5* /usr/lib/*/perl5/5* /usr/*/perl5/vendor_perl /usr/*/perl5' ;;
            ruby*) suffix=.rb patterns='/usr/*/ruby/vendor_ruby /var/lib/gems/*/gems/*/lib /usr/share/rubygems-integration/*/gems/*/lib /usr/share/gems/gems/*/lib' ;;
            php*) suffix=.php patterns='/usr/share/php /usr/share/pear' ;;
            node*) suffix=.js patterns='/usr/lib/*/nodejs /usr/*/nodejs /usr/local/lib/node_modules /usr/lib/node_modules' ;;
            *) exit ;;
          esac
          if [ "$suffix" = .js ]; then
            list_names=node_names endings='.js .mjs .cjs /package.json /index.js'
            set -- "$root/node_modules"
          elif [ "$suffix" = .php ]; then
            list_names=php_names endings=.php
            set -- "${new%/*}"
          else
            list_names=imported_names endings="/__init__$suffix $suffix"
            set -- "${new%/*}"
          fi
          for location in $patterns; do
            location=$root$(absolute "$location")
            if [ -d "$location" ]; then set -- "$@" "${location%/}"; fi
          done
          while [ -n "$new" ] && [ "$(echo "$seen" | wc -l)" -le 5000 ]; do
            seen=$(printf '%s\n' "$seen" "$new")
            new=$(echo "$new" | "$list_names" | while read -r name; do
              for location; do
                case $name in "$root"/*) base=$name ;; /*) base=$root$name ;; *) base=$location/$name ;; esac
                for ending in $endings; do if [ -f "$base$ending" ]; then echo "$base$ending"; continue 3; fi; done
              done
            done | { printf '%s\n' "$seen" "$seen"; sort -u; } | sort | uniq -u)
          done
          echo "$seen" | grep -E "^$root/(usr|lib|lib32|lib64|bin|sbin|opt)/"
        )
        interpreter='^(.*/)?((platform-)?python|perl|ruby|node|php|java)[0-9.]*$'
        service_of() { sed -nE 's,^[0-9]+:(name=systemd)?:/([^/]+\.slice/)*([^/]+\.service)(/.*)?$,\3,p' "/proc/$1/cgroup" | head -n 1; }
        is_script() {
          [ -f "$1" ] || return
          case $1 in *.py | *.pl | *.rb | *.js | *.php | *.psgi | *.ru) return ;; esac
          head -c 256 "$1" | head -n 1 | grep -aqE '^#!.*(python|perl|ruby|node|php)'
        }
        command_line() (  # of an interpreter; if it has set a title, from that and the command of its unit
          if head -zn 1 "/proc/$pid/cmdline" | grep -qzE "$interpreter"; then tr '\n\0' ' \n' <"/proc/$pid/cmdline"; exit; fi
          program=$(readlink "/proc/$pid/exe" | grep -E "$interpreter") || exit
          {
            service_of "$pid" | xargs -rd '\n' systemctl show -p ExecStart -- | sed -nE 's/.* argv\[\]=([^;]*);.*/\1/p'
            cat "/proc/$pid/cmdline"; echo
          } | tr -s '\0 ' '\n' | while read -r word; do
            if printf '%s\n' "$word" | grep -qE "$interpreter"; then
              printf '%s\n' "$word"; cat
            elif is_script "/proc/$pid/root$(absolute "${word:-.}")"; then
              printf '%s\n' "$program" "$word"; cat
            fi
          done
        )
        interpreter_pids() {
          grep -lszE "$interpreter" /proc/[0-9]*/cmdline | cut -d / -f 3
          find /proc/[0-9]*/exe -printf '%h %l\n' 2>/dev/null | grep -E "$interpreter" | sed -nE 's,^/proc/([0-9]+) .*,\1,p'
        }
        named_code() {  # prints lines of "KIND NAME"
          with_value='(python[0-9.]* -[WX]|perl[0-9.]* -I|ruby[0-9.]* -[Ir]|node (-r|--require|--import)|php[0-9.]* -[cd]|java --add-[a-z]+)$'
          command_line | awk -v name="$interpreter" -v with_value="$with_value" '
            NR == 1 { if ($0 !~ name) exit; program = $0; next }
            has_main && program ~ /python/ && /^[A-Za-z_][A-Za-z0-9_.]*:[A-Za-z_]/ { sub(/:.*/, ""); gsub(/[.]/, "/"); print "application", $0 }
            has_main && /[.](psgi|ru)$/ { print "script", $0 }
            has_main { next }
            $0 == "-" { exit }
            $0 == "-m" { getline; gsub(/[.]/, "/"); print "module", $0; has_main = 1; next }
            /^-(cp|classpath|-class-path)$/ { getline; gsub(/:/, "\njar "); print "jar", $0; exit }
            (program " " $0) ~ with_value { getline; next }
            !/^-/ { print "script", $0; has_main = 1 }'
        }
        removed_script() {
          script=$(named_code | sed -nE 's,^script (/(usr|opt|srv)/[^ :]+[.](py|pl|rb|js|php|jar))$,\1,p')
          [ -n "$script" ] && ! differs "$pid" root && [ ! -e "/proc/$pid/root$script" ] && echo "$script"
        }
        with_old_script() {
          interpreter_pids | sort -u | while read -r pid; do
            if removed_script >/dev/null; then echo "$pid"; fi
            named_code | code_files | while read -r file; do
              ticks=$(started "$pid")
              [ -f "/proc/$pid/root$file" ] || continue
              { echo "/proc/$pid/root$file"; imports "$file"; } | grep -vE "^/proc/$pid/root/(tmp|var/tmp|dev|run)/" | xargs -rd '\n' stat -L -c %W |
                awk -v pid="$pid" -v since=$((booted + ticks / $(getconf CLK_TCK) + 1)) -v now="$(date +%s)" '$1 > since && $1 <= now { print pid }'
            done
          done
        }
        related() {  # prints the units in the properties $1 of the active ones among the units $2
          systemctl show -p "ActiveState,$1" -- $2 2>/dev/null | awk -v RS= '!/ActiveState=(inactive|failed)/' |
            sed '/^ActiveState=/d; s/^[^=]*=//' | xargs -r printf '%b\n'
        }
        is_triggered_job() {  # a restart would abort its work and run it again
          properties=$(systemctl show -p TriggeredBy,Restart,WantedBy -- "$unit")
          printf '%s\n' "$properties" | grep -qE '^TriggeredBy=.*[.](timer|path)\b' || return 1
          ! printf '%s\n' "$properties" | grep -qE '^(Restart=always|WantedBy=.*[.]target)'
        }
        affected_units() {  # the unit $1, and those that restart with it
          affected=$1 previous=
          while [ "$affected" != "$previous" ]; do
            previous=$affected
            affected=$(printf '%s\n' $affected $(related RequiredBy,RequisiteOf,BoundBy,ConsistsOf "$affected") | sort -u)
          done
          echo "$affected"
        }
        has_local_job() {  # among the units $1; a packaged one is meant to run again
          systemctl show -p Type,ActiveState,FragmentPath -- $1 |
            awk -v RS= '/Type=oneshot/ && /ActiveState=activ/ && /FragmentPath=\/(etc|usr\/local)\// { found = 1 } END { exit !found }'
        }

        if [ -e /run/reboot-required ]; then echo 'reboot /run/reboot-required exists'; fi

        if [ ! -e /run/systemd/container ] && [ ! -e /run/.containerenv ] && [ ! -e /.dockerenv ]; then
          running=$(uname -r)
          images=$(for image in /lib/modules/*/vmlinuz /boot/vmlinu[xz]-*; do
            if [ -e "$image" ]; then echo "$image" | sed -E 's,^/(lib/modules/|boot/vmlinu.-)([^/]+).*,\2 &,'; fi
          done | grep -v rescue)
          kernel=$(echo "$images" | while read -r release image; do
            if [ -n "$image" ] && [ "$(flavor "$release")" = "$(flavor "$running")" ]; then echo "$release $image"; fi
          done | sort -s -V -k 1,1 | tail -n 1)
          if [ -n "$kernel" ]; then
            release=${kernel%% *} newest=${kernel#* } new=false
            if [ "$(stat -c %W "$newest")" -gt "$booted" ]; then new=true; fi
            if [ "$release" != "$running" ] && $new; then
              current=false
            elif head -c 1024 "$newest" | grep -aq HdrS; then  # an x86 image names its build
              current=false
              if head -c 66560 "$newest" | grep -aF "$running " | grep -aqF "$(uname -v)"; then current=true; fi
            elif [ "$release" != "$running" ] || $new; then
              current=false
            else
              current=true
            fi
            $current || echo "reboot $newest is not the running kernel"
          elif [ -n "$images" ] || [ -e "/lib/modules/$running" ]; then  # otherwise the hypervisor supplies the kernel
            echo "unknown kernel: No image of the running kernel $running was found."
          fi
          if [ -s /var/lib/dpkg/status ]; then  # these may not create /run/reboot-required
            updated=$(find /var/lib/dpkg/info -name '*.list' -newermt "@$booted" -printf '%f\n') || exit
            echo "$updated" | sed -nE 's/^((amd64|intel)-microcode|firmware-[^:]*|linux-firmware[^:]*)(:.*)?[.]list$/reboot \1 was updated/p'
          else
            times=$(rpm -qa --qf '%{INSTALLTIME} %{NAME}\n' amd-ucode-firmware dbus dbus-broker dbus-daemon glibc linux-firmware microcode_ctl systemd) || exit
            echo "$times" | awk -v booted="$booted" '$1 > booted { print "reboot", $2, "was updated" }'
          fi
        fi

        if [ ! -e /proc/1/maps ] || head -qc 1 /proc/[0-9]*/maps 2>&1 >/dev/null | grep -qE 'Permission denied|not permitted'; then
          echo 'unknown processes: The playbook may not examine all processes.'
        fi
        old_pids=$({ with_old_program; with_old_script; } | sort -u)
        if [ ! -d /run/systemd/system ]; then
          programs=$(for pid in $old_pids; do
            differs "$pid" ns/pid && differs "$pid" root || cat "/proc/$pid/comm"
          done 2>/dev/null | grep -v '^volant' | sort -u | paste -sd ' ')
          [ -z "$programs" ] || echo "unknown processes: Without systemd, the playbook cannot find the services of these outdated programs: $programs."
          exit 0
        fi
        for pid in $old_pids; do
          if [ "$pid" = 1 ]; then echo reexec; fi
          if differs "$pid" ns/pid && differs "$pid" root; then continue; fi  # a container
          unit=$(service_of "$pid")
          case $unit in user@*)
            if [ "$(systemctl show -p MainPID --value -- "$unit")" = "$pid" ]; then echo "manager $unit"; fi
            unit=$(sed -nE "s,.*/$unit/(.*/)?([^/]+\.service)(/.*)?$,$unit/\2,p" "/proc/$pid/cgroup" | head -n 1) ;;
          esac
          case $unit in
            '' | volant-agent* | user@*/volant-agent*) continue ;;
            dbus.service | dbus-broker.service | gdm.service | gdm3.service | lightdm.service | sddm.service)
              echo "reboot $unit cannot be restarted"
              continue ;;
          esac
          set -f  # the patterns are for units, not for files
          affected=$(affected_units "$unit")
          for name in "$unit" $(related Names,PartOf "$affected"); do
            for pattern in $NO_RESTART; do
              case $name in $pattern | $pattern.service) echo "leftover $unit"; continue 3 ;; esac
            done
          done
          if script=$(removed_script) && systemctl show -p ExecStart -- "$unit" | grep -qF "$script"; then
            echo "manual $unit"; continue  # it would not start again
          fi
          case $unit in user@* | rc-local.service) echo "manual $unit"; continue ;; esac
          case $(systemctl show -p Type -p ActiveState -p Transient -p RefuseManualStop -- "$unit" | sort) in
            ActiveState=activating*Type=oneshot | *Transient=yes*) echo "leftover $unit"; continue ;;  # a job in progress
            *Type=oneshot) echo "manual $unit"; continue ;;  # its script would run twice
            *RefuseManualStop=yes*) echo "reboot $unit cannot be restarted"; continue ;;
          esac
          if is_triggered_job; then echo "leftover $unit"; continue; fi
          if has_local_job "$affected"; then echo "manual $unit"; continue; fi  # its script would run twice
          case $(systemctl is-enabled -- "$unit" 2>/dev/null) in  # older versions print nothing without a file
            '' | not-found | masked*) echo "manual $unit"; continue ;;
          esac
          # A process that is older than the main one has outlived a restart.
          main=$(systemctl show -p MainPID --value -- "$unit")
          if [ "$main" != 0 ]; then
            since=$(started "$main")
          elif [ "$(systemctl show -p SubState --value -- "$unit")" = running ]; then  # as with an init script
            since=$(($(systemctl show -p InactiveExitTimestampMonotonic --value -- "$unit") * $(getconf CLK_TCK) / 1000000))
          else
            echo "manual $unit"; continue
          fi
          if [ "$(started "$pid")" -ge "$since" ]; then echo "restart $unit"; else echo "leftover $unit"; fi
        done | sort -u
      environment: &exceptions
        NO_RESTART: "{{ no_restart | join(' ') }}"
      register: needs
      changed_when: false
      check_mode: false

    - name: Test the configuration of servers before they stop
      ansible.builtin.shell: *test_servers
      environment:
        EDITS: "{{ units | regex_findall('edited (.+)') | join(' ') }}"
        ENABLED: "{{ units | regex_findall('enabled (.+)') | join(' ') }}"
        UNUSABLE: "{{ units | regex_findall('unusable (.+)') | join(' ') }}"
        MAY_BE_EDITED: "{{ may_be_edited | join(' ') }}"
        SERVERS: "{{ servers | join(' ') }}"
        RESTARTS: "{{ (expected | difference(excused) if reboots | bool else restarts) | join(' ') }}"
        REBOOTS: "{{ 'yes' if reboots | bool else 'no' }}"
      vars:  # with needs, which is known at apply, a plan is not bound to the units that ran at its time
        units: "{{ before if needs.stdout is defined else '' }}"
      register: tests
      changed_when: false
      failed_when: tests.stderr is undefined  # the next task reports a refusal without the script
      when: not ansible_check_mode

    - name: Check that the servers would start again
      ansible.builtin.assert:
        that: tests.rc == 0
        fail_msg: "{{ tests.stderr_lines | default([]) | reverse | join(' | ') or 'The test of the configuration has failed.' }}"
        quiet: true
      when: not ansible_check_mode and tests.rc is defined

    - name: Check that the running services start at boot
      ansible.builtin.assert:
        that: disabled | length == 0
        fail_msg: >-
          A reboot is required, but these running services are not enabled: {{ disabled | sort | join(', ') }}.
          Enable them, add them to patch_ignore_failed, or set patch_reboot=false.
        quiet: true
      vars:
        disabled: "{{ before | regex_findall('disabled (.+)') | difference(excused) }}"
      when: not ansible_check_mode and reboots | bool

    - name: Restart systemd
      ansible.builtin.systemd_service:
        daemon_reexec: true
      changed_when: true
      when: not reboots | bool and 'reexec' in found

    - name: Restart the service managers of users
      ansible.builtin.shell: |
        # Restarts systemd --user without its services. A later task reports one that stays outdated.
        PATH=$PATH:/usr/sbin:/sbin
        for uid in $UIDS; do
          runuser -u "$(id -nu "$uid")" -- env -i XDG_RUNTIME_DIR="/run/user/$uid" systemctl --user daemon-reexec || true
        done
      environment:
        UIDS: "{{ user_managers | join(' ') }}"
      changed_when: true
      when: not reboots | bool and user_managers | length > 0

    - name: Restart the outdated services
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: restarted
      loop: "{{ restarts }}"
      when: not reboots | bool

    - name: Reboot
      ansible.builtin.reboot:
      when: reboots | bool

    - name: Check that the restarts or the reboot took effect
      ansible.builtin.shell: *find_outdated
      environment: *exceptions
      register: after_reboot
      changed_when: false
      check_mode: false
      failed_when: >-  # with "when", a plan would print the script
        after_reboot.rc != 0 or (reboots | bool and not ansible_check_mode and after_reboot.stdout is search('(?m)^reboot '))

    - name: Report a reboot that was not allowed
      ansible.builtin.debug:
        msg: "A reboot is required: {{ reboot_reasons | join('; ') }}"
      when: not reboots | bool and reboot_reasons | length > 0

    - name: Report the services that remain outdated
      ansible.builtin.debug:
        msg: "Units that are still running old code: {{ leftovers | join(', ') }}"
      when: not reboots | bool and leftovers | length > 0

    # A unit that was failed before this run counts too, since an earlier attempt may have broken it.
    # One that is restarted forever is never "failed". Only a worker may exit, and only with success.
    - name: Watch the units
      ansible.builtin.shell: |
        # Prints "failed UNIT", "exited UNIT" and "active UNIT" once the boot has finished.
        [ -d /run/systemd/system ] || exit 0
        for _ in $(seq 300); do
          case $(systemctl is-system-running) in initializing | starting) sleep 1 ;; *) break ;; esac
        done
        restart_counts() {
          systemctl show -p Id,NRestarts '*.service' | awk -v RS= '/NRestarts=[1-9]/ && !/getty[@.]/ { print $1, $2 }'
        }
        list() {
          units=$(systemctl list-units --state="$2" --plain --no-legend --full "$3") || exit
          printf '%s\n' "$units" | awk -v label="$1" 'NF { print label, $1 }'
        }
        counts=$(restart_counts)
        if [ "$CHANGED" = yes ] || [ -n "$counts" ]; then sleep 5; fi
        list failed failed '*'
        list active running,activating,reloading '*.service'  # an init script stays active without its daemon
        list active active --type=socket,timer
        for unit in $(list '' auto-restart '*') $(restart_counts | grep -vxF "$counts" | sed -E 's/.*Id=([^ ]+).*/\1/'); do
          exits=$(journalctl -qb -n 10 -o cat _PID=1 UNIT="$unit" | grep -E ': (Failed with result|Deactivated successfully|Succeeded)')
          case $exits in '' | *': Failed'*) printf 'failed %s\n' "$unit" ;; *) printf 'exited %s\n' "$unit" ;; esac
        done
      environment:
        CHANGED: "{{ 'yes' if found or [all_apt, security_apt, named_apt, all_dnf] | select('changed') | list else 'no' }}"
      register: units_after
      changed_when: false
      when: not ansible_check_mode

    # Otherwise a second attempt would succeed, since they no longer run when it starts.
    - name: Remember the stopped services
      ansible.builtin.shell: printf '%s\n' $STOPPED >/run/patch-stopped-units
      environment:
        STOPPED: "{{ stopped | join(' ') }}"
      changed_when: false
      when: not ansible_check_mode and units_after.stdout is defined and (stopped | length > 0 or 'stopped ' in before)

    - name: Verify that no unit has failed or stopped
      ansible.builtin.assert:
        that: (failing + stopped) | length == 0
        fail_msg: >-
          Failed or restarting: {{ failing | sort | join(', ') or 'none' }}. Stopped: {{ stopped | sort | join(', ') or 'none' }}.
          Repair these units, or add them to patch_ignore_failed. One run with that forgets a unit that was removed on purpose.
        quiet: true
      when: not ansible_check_mode and units_after.stdout is defined

    - name: Report the blocked updates
      ansible.builtin.debug:
        msg: "Held, pinned, excluded or kept back: {{ held | sort | join(', ') }}"
      when: held | length > 0

    - name: Verify that no required update is left out
      ansible.builtin.assert:
        that: (withheld + unfinished) | length == 0
        fail_msg: >-
          Blocked, and not in patch_ignore_held: {{ withheld | sort | join(', ') or 'none' }}.
          Partly installed: {{ unfinished | sort | join(', ') or 'none' }}.
          {{ 'If dnf history info last or /var/log/dnf5.log shows a failed script, repair its cause and reinstall the package.' if incomplete else '' }}
        quiet: true
      when: not ansible_check_mode

    - name: Verify that no service runs old code
      ansible.builtin.assert:
        that: outdated | length == 0
        fail_msg: >-
          Still running old code: {{ outdated | sort | join(', ') }}.
          Restart these units or reboot, or add them to patch_no_restart.
        quiet: true
      when: not ansible_check_mode and units_after.stdout is defined

    # A check fails too, because it would otherwise report that the host needs nothing.
    - name: Verify that the sources are current
      ansible.builtin.assert: &without_doubts
        that: doubts | length == 0
        fail_msg: >-
          It is unknown whether the host is up to date. {{ doubts | map('last') | join(' ') }}
          Repair the cause, or add {{ doubts | map('first') | unique | join(' and ') }} to patch_ignore_unknown.
        quiet: true
      vars:
        evidence: "{{ apt_lists.stdout | default(dnf_lists.stdout) | default('') }}"
        doubts: &doubts "{{ evidence | regex_findall('(?m)^unknown ([a-z]+): (.+)') | map('list') | rejectattr(0, 'in', ignored_doubts) | list }}"

    # This is a separate task because a plan can evaluate only the previous one.
    - name: Verify that the kernel and the processes were examined
      ansible.builtin.assert: *without_doubts
      vars:
        evidence: "{{ after_reboot.stdout | default('') }}"
        doubts: *doubts
