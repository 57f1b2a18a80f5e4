# shellcheck shell=bash
# A script that sources this file moves to a control group of its own, if it is in the root group of
# cgroup v1. There, Linux divides the processors among sessions. Each service of a lab host is one,
# so the tests, which share a session, time out, and nice has no effect outside that session.
if grep -qE '^[0-9]+:cpu(,cpuacct)?:/$' /proc/self/cgroup && cpu_group=$(mktemp -d /sys/fs/cgroup/cpu/volant-tests.XXXXXX 2>/dev/null); then
  chmod 755 "$cpu_group"
  trap 'echo $$ >/sys/fs/cgroup/cpu/cgroup.procs; rmdir "$cpu_group" || true' EXIT
  echo $$ >"$cpu_group/cgroup.procs"
fi
