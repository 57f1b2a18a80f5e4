#!/usr/bin/env bash
# connections-lab.sh COMMAND...: runs a command that starts container managers. It gets its own
# processes, control groups, /run and /var/lib, and a network with only loopback. Whatever it has
# started ends with it. It needs root.
set -euo pipefail

# hierarchies prints the mount point, the type and the options of each hierarchy of control groups.
hierarchies() { findmnt --raw --noheadings --types cgroup,cgroup2 --output TARGET,FSTYPE,FS-OPTIONS; }

if [ "${1-}" = --inside ]; then
  state=$2
  shift 2
  ip link set lo up
  mounts=$(hierarchies)
  umount --recursive /sys/fs/cgroup
  mount -t tmpfs cgroups /sys/fs/cgroup
  while read -r target type options; do
    mkdir -p "$target"
    mount -t "$type" -o "$options" cgroup "$target"
  done <<<"$mounts"
  mount -t tmpfs -o mode=755 run /run
  for dir in /var/lib /var/log /var/cache /opt; do
    mkdir -p "$state$dir"
    mount --bind "$state$dir" $dir
  done
  for dir in /proc/sys/kernel /proc/sys/vm /proc/sys/fs; do
    mount --bind -o ro $dir $dir
  done
  # kubelet insists on tuning the machine, so it gets plain files in place of these settings.
  for setting in kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes} vm/{overcommit_memory,panic_on_oom}; do
    cat "/proc/sys/$setting" >"$state/${setting##*/}"
    mount --bind "$state/${setting##*/}" "/proc/sys/$setting"
  done
  mount --make-rshared /
  "$@" # not exec: process 1 must collect orphans
  exit
fi

state=$(mktemp -d)
groups=()
cleanup() {
  for group in "${groups[@]}"; do
    for _ in {1..50}; do # killed processes take a moment to leave
      ! find "$group" -depth -type d -delete 2>/dev/null || break
      sleep 0.1
    done
  done
  rm -rf --one-file-system "$state"
}
trap cleanup EXIT
while read -r target type _; do
  controller=${target##*/}
  [ "$type" = cgroup ] || controller=
  parent=$target$(awk -F: -v name="$controller" '$2 == name || $2 == "name=" name { print $3 }' /proc/self/cgroup)
  group=$parent/volant-connections-$$
  mkdir "$group"
  groups+=("$group")
  if [ "$controller" = cpuset ]; then
    cat "$parent/cpuset.cpus" >"$group/cpuset.cpus"
    cat "$parent/cpuset.mems" >"$group/cpuset.mems"
  fi
done < <(hierarchies)
(
  for group in "${groups[@]}"; do
    echo $BASHPID >"$group/cgroup.procs"
  done
  exec unshare --net --mount --uts --ipc --cgroup --pid --fork --kill-child --mount-proc "$0" --inside "$state" "$@"
)
