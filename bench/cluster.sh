#!/usr/bin/env bash
# cluster.sh runs TestCluster of bench/scaling; bench.sh lists its variables. It has its own
# network, mounts and process IDs, so the machine's network stays as it is and no process outlives
# it.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ "${1-}" != --inside ]; then
  [ "$(id -u)" = 0 ] || { echo "bench-cluster: this benchmark requires root" >&2; exit 2; }
  exec unshare --net --pid --fork --kill-child --mount-proc bench/cluster.sh --inside
fi
[ $$ = 1 ] || { echo "bench-cluster: --inside is only for the new namespaces" >&2; exit 2; }
mount -t tmpfs -o mode=755 bench /run # for the named network namespaces and the agents' files
TMPDIR=$(mktemp -d)
export TMPDIR
trap 'rm -rf "$TMPDIR"' EXIT
trap 'sleep 2; exit 130' INT # PostgreSQL needs a moment to remove its directory
bench/measure.sh ./bench/scaling TestCluster -cluster.hosts "${HOSTS:-1500}" -cluster.phases "${PHASES-idle,check,kill,cut}" \
  -cluster.slice "${SLICE:-0}" -cluster.dials "${DIALS:-32}" -cluster.tenth="${TENTH:-1}" -cluster.profile "${PROFILE:+$(realpath -m "$PROFILE")}"
