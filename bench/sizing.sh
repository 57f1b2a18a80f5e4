#!/usr/bin/env bash
# sizing.sh [HOSTS...]: memory and CPU of the controller and the connection pool with that many
# simulated hosts (default 30000), idle and in a run of one ping. cluster.sh measures servers and
# outbound agents. It runs in a network namespace, where it may use nearly all ports. An agent takes
# one.
set -euo pipefail
cd "$(dirname "$0")/.."
ports=64000
if [ "${1-}" != --inside ]; then
  as=()
  [ "$(id -u)" = 0 ] || as=(--map-root-user)
  exec unshare --net "${as[@]}" bench/sizing.sh --inside "${@:-30000}"
fi
shift
for n; do
  [[ $n =~ ^[1-9][0-9]{0,4}$ && $n -le $ports ]] || { echo "bench-sizing: the number of hosts must be between 1 and $ports, not $n" >&2; exit 2; }
done
ip link set lo up
echo 1024 65535 > /proc/sys/net/ipv4/ip_local_port_range
status=0
for n; do
  echo "== $n hosts, connected directly"
  SIZES=$n BRIEF=1 COLD=0 THROUGH_SSH=0 bench/links.sh || status=1
done
exit $status
