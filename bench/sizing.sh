#!/usr/bin/env bash
# sizing.sh [HOSTS...]: memory and CPU of the controller, the connection pool and the server with that many simulated
# hosts (default 30000), idle and in a run of one ping. ONLY=links or ONLY=server measures one half.
# It runs in a network namespace, where it may use nearly all ports. An agent takes one, and a second to call the server.
set -euo pipefail
cd "$(dirname "$0")/.."
ports=64000
if [ "${1-}" != --inside ]; then
  as=()
  [ "$(id -u)" = 0 ] || as=(--map-root-user)
  exec unshare --net "${as[@]}" bench/sizing.sh --inside "${@:-30000}"
fi
shift
[[ ${ONLY-} =~ ^(|links|server)$ ]] || { echo "bench-sizing: ONLY must be links or server" >&2; exit 2; }
for n; do
  [[ $n =~ ^[1-9][0-9]{0,4}$ && $n -le $ports ]] || { echo "bench-sizing: the number of hosts must be between 1 and $ports, not $n" >&2; exit 2; }
done
ip link set lo up
echo 1024 65535 > /proc/sys/net/ipv4/ip_local_port_range
status=0
for n; do
  if [ "${ONLY-}" != server ]; then
    echo "== $n hosts, connected directly"
    SIZES=$n BRIEF=1 COLD=0 THROUGH_SSH=0 bench/links.sh || status=1
  fi
  if [ "${ONLY-}" != links ]; then
    calling=$((n < ports / 2 ? n : ports / 2))
    echo "== $calling hosts that call a server"
    # The port is below the range, so no agent takes it while the server is down.
    bench/measure.sh ./bench/reconnect TestComeBack -relay.agents $calling -relay.listen 127.0.0.1:1000 || status=1
  fi
done
exit $status
