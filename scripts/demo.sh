#!/usr/bin/env bash
# demo.sh [METRICS_FILE]: a first run, a converged run, a plan and an undo on temporary hosts, on one screen.
# With DEMO_BUILD, only volant-lab must exist: the other programs are built while the hosts start.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
export PATH=${VOLANT_BIN:-$root/bin}:$PATH
metrics=${1:-$root/.cache/demo.prom}
[[ $metrics = /* ]] || metrics=$PWD/$metrics
hosts=${HOSTS:-3}
kind=process
if [ "$(id -u)" = 0 ] && [ -z "${DEMO_PROCESS:-}" ] && [ "$(uname -s)" = Linux ] && command -v apt-get >/dev/null; then kind=systemd; fi

dir=$(mktemp -d "${TMPDIR:-/tmp}/volant-demo.XXXXXX")
builder=
cleanup() {
  [ -z "$builder" ] || kill -- "-$builder" 2>/dev/null || true
  volant-lab down --dir "$dir/lab" >/dev/null 2>&1 || true
  rm -rf "$dir"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

say() { printf '\n\033[1m%s\033[0m\n' "$*"; }
[ -t 1 ] || say() { printf '\n%s\n' "$*"; }

# quietly COMMAND...: keeps the output in $dir/out, and prints it only if the command fails.
quietly() {
  "$@" >"$dir/out" 2>&1 </dev/null && return
  cat "$dir/out" >&2
  return 1
}

# show COMMAND...: prints a command, runs it quietly, and keeps its wall time in $dir/seconds.
show() {
  local TIMEFORMAT=%2R
  echo "\$ $*"
  { time quietly "$@" 2>&3; } 3>&2 2>"$dir/seconds"
}

# output prints the output of the last command, with ~ for the home directory of a process host.
output() {
  sed -e "s|$dir/lab/hosts/h1/home|~|g" -e '/^$/d' "$dir/out"
}

# recap prints the totals and the time of the last command.
recap() {
  awk -F '[ =]+' -v seconds="$(cat "$dir/seconds")" '$3 == "ok" && $5 == "changed" { hosts++; ok += $4; changed += $6 }
    END { printf "hosts=%d ok=%d changed=%d in %s s\n", hosts, ok, changed, seconds }' "$dir/out"
}

# lab KIND: starts the hosts. The tests share the image of systemd hosts (scripts/isolate.sh).
lab() {
  echo "Starting $hosts $1 hosts"
  XDG_CACHE_HOME=/var/cache quietly volant-lab "$1" up --hosts "$hosts" --dir "$dir/lab"
}

if [ -n "${DEMO_BUILD:-}" ]; then
  echo "Building volant, which takes a few minutes the first time"
  set -m # a process group, so that cleanup also ends the compilers
  make -C "$root" --no-print-directory native >"$dir/build" 2>&1 </dev/null &
  builder=$!
  set +m
fi
if ! lab "$kind"; then
  [ "$kind" = systemd ] || exit 1
  volant-lab down --dir "$dir/lab" >/dev/null 2>&1 || true
  lab process
fi
if [ -n "$builder" ]; then
  wait "$builder" || { cat "$dir/build" >&2; exit 1; }
  builder=
fi
if [ -z "${VOLANT_ANSIBLE_CORE:-}" ]; then
  echo "Installing ansible-core, which provides the Python modules"
  python3 -c 'import ensurepip' 2>/dev/null || "$root/scripts/packages.sh" python
  quietly volant setup
fi

cp -R "$root/demo" "$dir/project"
cd "$dir/project"
export VOLANT_STATE_DIR=$dir/state ANSIBLE_INVENTORY=$dir/lab/inventory.ini ANSIBLE_NOCOLOR=1 ANSIBLE_PYTHON_INTERPRETER=auto_silent

say "1. The first run installs the agents over SSH and configures the hosts"
show volant playbook site.yml
recap
transient=$(grep -m 1 'gets a temporary agent' "$dir/out" || true)

say "2. The converged run finds nothing to change"
mkdir -p "$(dirname "$metrics")"
VOLANT_METRICS_FILE=$metrics show volant playbook site.yml
recap
if grep -q ' changed=[1-9]' "$dir/out"; then
  echo "demo: expected no changes in the second run" >&2
  exit 1
fi

say "3. A plan shows a change before it is made"
# The file is in a home directory that other users cannot enter.
show volant plan site.yml --limit h1 -e web_workers=8 --show-private-diffs --out site.plan
output
show volant apply site.plan -e web_workers=8
recap

say "4. Undo puts back what the run replaced"
if [ -n "$transient" ]; then
  printf 'Skipped: undo needs a resident agent.\n%s\n' "$transient"
else
  show volant undo last
  output
fi

printf '\nMetrics of the converged run: %s\n' "$metrics"
