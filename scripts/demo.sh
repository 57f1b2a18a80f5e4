#!/usr/bin/env bash
# demo.sh: several hosts, a playbook with a role through SSH bootstrap and QUIC, twice, with the
# recap, where the time went and a few metrics; then everything is taken down again.
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/bin:$PATH
hosts=${HOSTS:-3}
dir=$(mktemp -d "${TMPDIR:-/tmp}/volant-demo.XXXXXX")
kind=process
if [ "$(id -u)" = 0 ] && [ -z "${DEMO_PROCESS:-}" ] && [ "$(uname -s)" = Linux ] && command -v apt-get >/dev/null; then kind=systemd; fi
cleanup() {
  volant-lab down --dir "$dir/lab" >/dev/null 2>&1 || true
  rm -rf "$dir"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

say() { printf '\n\033[1m== %s\033[0m\n' "$*"; }
[ -t 1 ] || say() { printf '\n== %s\n' "$*"; }

# The tests share this image of the hosts (scripts/isolate.sh).
lab() { XDG_CACHE_HOME=/var/cache volant-lab "$@"; }

say "Installing ansible-core, which provides the Python modules"
python3 -c 'import ensurepip' 2>/dev/null || scripts/packages.sh python
volant setup

say "Starting $hosts $kind hosts"
if ! lab "$kind" up --hosts "$hosts" --dir "$dir/lab"; then
  [ "$kind" = systemd ] || exit 1
  echo "Cannot start systemd hosts on this machine; using process hosts instead"
  volant-lab down --dir "$dir/lab" >/dev/null 2>&1 || true
  kind=process
  volant-lab process up --hosts "$hosts" --dir "$dir/lab"
fi

export VOLANT_STATE_DIR=$dir/state ANSIBLE_NOCOLOR=${ANSIBLE_NOCOLOR:-}
run() { # run N: the playbook, timed, its metrics in N.prom
  local start end
  start=$(date +%s%N)
  volant playbook -i "$dir/lab/inventory.ini" demo/site.yml --metrics-file "$dir/$1.prom"
  end=$(date +%s%N)
  echo "pass $1: $(((end - start) / 1000000)) ms"
}
say "First pass: agents are installed over SSH, then tasks run over QUIC"
run 1
say "Second pass: the agents are already running, and nothing changes"
run 2 | tee "$dir/second"
if ! grep -qE 'changed=0 ' "$dir/second" || grep -qE 'changed=[1-9]' "$dir/second"; then
  echo "demo: expected no changes in the second pass" >&2
  exit 1
fi

say "Selected metrics of the second pass"
grep -hE '^volant_(run_duration|run_hosts|connects|union_bytes|subtasks_total|round_trip_seconds_(sum|count))' "$dir/2.prom" | sort
say "Task time by phase (seconds, summed over hosts)"
grep -hE '^volant_(task_phase|subtask)_seconds_(sum|count)' "$dir/2.prom" | sort
