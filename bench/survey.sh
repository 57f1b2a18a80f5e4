#!/usr/bin/env bash
# survey.sh times every command, API route and page; see survey/README.md. It needs root.
set -euo pipefail
cd "$(dirname "$0")/.."
# The survey reaches no other machine, and none of its processes outlives it.
[ -n "${ISOLATED-}" ] || ISOLATED=1 exec scripts/isolate.sh unshare --net --pid --fork --kill-child --mount-proc bench/survey.sh
ip link set lo up
ulimit -n "$(ulimit -Hn)"
export VOLANT_BIN=${VOLANT_BIN:-$PWD/bin} VOLANT_ANSIBLE_CORE=${VOLANT_ANSIBLE_CORE:-$PWD/.cache/reference}
"$VOLANT_ANSIBLE_CORE/bin/python" -B -m bench.survey.main
