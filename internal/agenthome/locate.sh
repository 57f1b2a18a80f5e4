#!/bin/sh
# locate.sh defines functions that find this host's agent home in a home directory that other
# hosts may share. They write nothing, so hosts that start together cannot get in each other's way.
#
# A host that has the directory on its own disk uses ~/.local/share/volant-agent. Every other
# host appends its ID. An existing home comes first, whatever its name.

# mount_of PATH sets mount_point and mount_type for a path that may not exist yet.
mount_of() {
  mount_path=$1 mount_point=/ mount_type=
  while [ ! -d "$mount_path/" ] && [ "$mount_path" != "${mount_path%/*}" ]; do
    mount_path=${mount_path%/*}
  done
  mount_path=$(cd -P "$mount_path/" 2> /dev/null && pwd)
  [ -r /proc/self/mounts ] || return 0
  while read -r _ mount_at mount_is _; do
    case $mount_path/ in
      "${mount_at%/}"/*) [ "${#mount_at}" -lt "${#mount_point}" ] || { mount_point=$mount_at mount_type=$mount_is; };;
    esac
  done < /proc/self/mounts
}

# identify PATH sets host_id. It is "local" if PATH is on this host's own disk, so that it survives
# a change of the host name. In a container, any mount but the root may be shared.
identify() {
  mount_of "$1"
  machine_id='' host_print=''
  for machine_file in /etc/machine-id /var/lib/dbus/machine-id; do
    [ "${#machine_id}" -ge 16 ] || [ ! -r "$machine_file" ] || read -r machine_id < "$machine_file"
  done
  host_id=local
  case $mount_type:$mount_point in
    nfs*) ;;
    *:/) return 0;;
    ext[234]:* | xfs:* | btrfs:* | zfs:* | f2fs:* | bcachefs:* | ecryptfs:* | tmpfs:*) [ -e /run/systemd/container ] || [ -e /.dockerenv ] || [ -e /run/.containerenv ] || return 0;;
  esac
  host_id=$(uname -n | tr -cd 'A-Za-z0-9.-')-$(echo "$machine_id $(uname -nm)" | cksum | cut -d ' ' -f 1)
}

# fingerprint prints what tells this host from others whatever its name is, or fails. Clones may
# have the same machine ID, so it includes the MAC address of the first route's interface. Docker
# assigns the same addresses, 02:42:*, on every machine. It follows identify.
fingerprint() {
  [ "${#machine_id}" -ge 16 ] && [ -r /proc/net/route ] || return 1
  mac=$(sed -n 2p /proc/net/route | cut -f 1)
  mac=$(cat "/sys/class/net/$mac/address" 2> /dev/null)
  case $mac in
    "" | 00:00:00:* | 02:42:*) return 1;;
  esac
  echo "$mac-$(echo "$machine_id $(uname -m)" | cksum | cut -d ' ' -f 1)"
}

# runs_here HOME tells whether the agent that serves HOME is a process of this host.
runs_here() {
  [ -r "$1/agent.json" ] || return 1
  { read -r _; read -r _ agent_pid; } < "$1/agent.json"
  [ -d "/proc/${agent_pid%,}" ] && tr '\0' '\n' 2> /dev/null < "/proc/${agent_pid%,}/cmdline" | grep -qxF -- "$1"
}

# in_use HOME tells whether an agent holds the lock of HOME, on any host.
in_use() {
  [ -f "$1/lock" ] && command -v flock > /dev/null 2>&1 && ! flock -ns 9 2> /dev/null 9< "$1/lock"
}

# renamed HOME tells whether this host used HOME under another ID, and no agent serves it now.
renamed() {
  [ -r "$1/fingerprint" ] && read -r home_print < "$1/fingerprint" || return 1
  host_print=${host_print:-$(fingerprint || echo none)}
  [ "$home_print" = "$host_print" ] && ! in_use "$1"
}

# names_owner HOME sets home_owner to the ID in the file "host". It fails if that is missing or
# damaged, which must not make the host leave its undo data behind for a new home.
names_owner() {
  home_owner=
  [ ! -r "$1/host" ] || read -r home_owner < "$1/host"
  case $home_owner in
    *[!A-Za-z0-9.-]* | "") return 1;;
  esac
}

# owns HOME tells whether an existing home belongs to the host that identify described. Earlier
# releases wrote no file "host", but their key file has a hash of the machine ID.
owns() {
  if names_owner "$1"; then
    [ "$home_owner" = "$host_id" ] || runs_here "$1" || renamed "$1"
    return
  fi
  [ -r "$1/key" ] || return 1
  runs_here "$1" && return 0
  in_use "$1" && return 1
  [ "$host_id" = local ] && [ "${1##*/}" = volant-agent ] && return 0
  machine_hash=
  [ "${#machine_id}" -lt 16 ] || machine_hash=$(printf 'volant machine\000%s' "$machine_id" | sha256sum | cut -c 1-32)
  grep -qF "\"machine\":\"$machine_hash\"" "$1/key"
}

# home_in DIR prints the agent home in the home directory DIR. It prints nothing for file
# systems that have no sockets or no private files.
home_in() {
  usual_home=$1/.local/share/volant-agent
  identify "$usual_home"
  for some_home in "$usual_home" "$usual_home-$host_id" "$usual_home"-*; do
    owns "$some_home" && { printf '%s\n' "$some_home"; return 0; }
  done
  case $mount_type in
    cifs | smb3 | vboxsf | afs | fuse.sshfs) return 0;;
  esac
  if [ "$host_id" = local ] && [ ! -e "$usual_home/host" ] && ! in_use "$usual_home"; then
    printf '%s\n' "$usual_home"
  else
    printf '%s\n' "$usual_home-$host_id"
  fi
}
