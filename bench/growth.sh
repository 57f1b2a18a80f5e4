#!/usr/bin/env bash
# growth.sh [HOSTS...] prints the controller's cost per host for the forms in bench/growth, with ten
# tasks each, on simulated hosts. It needs root.
#   FORMS       the names of the forms (all)
#   COMMAND     what runs them ("playbook"), such as "playbook --diff" or "plan"
#   BIN         the directory of volant and volant-lab (bin)
#   BEFORE      the path of an earlier volant, which also runs each form
#   CORE_HOSTS  the number of hosts with SSH on which ansible-core also runs each form
#   LIMIT       the seconds after which a run is ended (60)
#   PROFILE     a directory for the CPU and heap profile of each run
set -euo pipefail
# shellcheck source=bench/simulator.sh
source "$(dirname "$0")/simulator.sh"
[ -n "${ISOLATED-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
ip link set lo up
bench=$(dirname "$(realpath "$0")")
bin=$(realpath "${BIN:-$bench/../bin}")
before=${BEFORE:+$(realpath "$BEFORE")}
profiles=${PROFILE:+$(realpath -m "$PROFILE")}
forms=${FORMS:-$(basename -s .yml "$bench"/growth/*.yml)}
read -ra command <<<"${COMMAND:-playbook}"
[ $# -gt 0 ] || set -- 400 4000

work=$(mktemp -d)
simulator=
stop_hosts() {
  [ -z "$simulator" ] || { kill "$simulator" && wait "$simulator"; } || true
  simulator=
  [ ! -d "$work/lab" ] || "$bin/volant-lab" down --dir "$work/lab" >/dev/null
}
trap 'stop_hosts; rm -rf "$work"' EXIT
ulimit -n "$(ulimit -Hn)"
export ANSIBLE_NOCOLOR=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3

row() { printf '%-10s %-7s %6s %12s %8s %6s %18s %18s\n' "$@"; }
timed() { /usr/bin/time -f '%U %S %e %M' -o time.txt timeout -k 5 "${LIMIT:-60}" "$@" >output.txt 2>&1 </dev/null; }
cpu_per_host() { awk -v hosts="$1" '{ printf "%.2f", ($1 + $2) * 1000 / hosts }' time.txt; }

# measure HOSTS FORM SIDE PROGRAM [ARGUMENT...] prints one row. Each side has its own state.
measure() {
  local hosts=$1 form=$2 side=$3 program=$4 code=0 stored=- show=- cpu seconds kilobytes
  local -x VOLANT_STATE_DIR=$PWD/state-$side XDG_CACHE_HOME=$work/cache-$side
  local profile=${profiles:+$profiles/$form-$hosts-$side}
  [ -z "$profile" ] || mkdir -p "$profile"
  "$bench/growth/prepare.sh" "$bin/volant" "$form" 10 "$inventory" "$form"
  rm -rf "$VOLANT_STATE_DIR/records"
  VOLANT_DEBUG_PROFILE=$profile timed "${@:4}" -i "$inventory" --vault-password-file "$form/password" "$form/site.yml" || code=$?
  if [ $code = 124 ] || [ $code = 137 ]; then
    printf '%-10s %-7s %6d  not finished after %d s\n' "$form" "$side" "$hosts" "${LIMIT:-60}"
    return
  fi
  if [ $code != 0 ]; then
    printf '%-10s %-7s %6d  failed with exit code %d\n' "$form" "$side" "$hosts" $code
    grep -m 5 -iE 'error|fatal' output.txt >&2 || true
    failed=1
    return
  fi

  cpu=$(cpu_per_host "$hosts")
  read -r _ _ seconds kilobytes <time.txt
  if [ "$side" = volant ]; then
    stored=$(($(cat "$VOLANT_STATE_DIR"/records/*.zst | wc -c) / hosts))
    timed "$program" runs show last
    show=$(cpu_per_host "$hosts")
  fi
  row "$form" "$side" "$hosts" "$cpu" "$seconds" $((kilobytes / 1024)) "$stored" "$show"
}

# connect SIDE PROGRAM gives a side the keys of the simulated hosts, and reaches each once.
connect() {
  cp -a state "state-$1"
  VOLANT_STATE_DIR=$PWD/state-$1 XDG_CACHE_HOME=$work/cache-$1 "$2" playbook -i "$inventory" "$bench/growth/linear.yml" >output.txt
}

failed=0 inventory=inventory.ini
row form side hosts 'CPU ms/host' seconds MB 'record bytes/host' 'runs show ms/host'
for hosts; do
  mkdir "$work/$hosts"
  cd "$work/$hosts"
  "$bin/volant-lab" simulate --agents "$hosts" --memory --dir "$PWD" >simulator.txt 2>&1 &
  simulator=$!
  wait_for_simulator "$simulator" simulator.txt
  connect volant "$bin/volant"
  [ -z "$before" ] || connect before "$before"
  for form in $forms; do
    measure "$hosts" "$form" volant "$bin/volant" "${command[@]}"
    [ -z "$before" ] || measure "$hosts" "$form" before "$before" "${command[@]}"
  done
  stop_hosts
done

if [ -n "${CORE_HOSTS-}" ]; then
  mkdir "$work/core"
  cd "$work/core"
  "$bin/volant-lab" process up --hosts "$CORE_HOSTS" --dir "$work/lab" >/dev/null
  inventory=$work/lab/inventory.ini
  for form in $forms; do
    ANSIBLE_PIPELINING=1 measure "$CORE_HOSTS" "$form" core "$VOLANT_ANSIBLE_CORE/bin/ansible-playbook"
  done
fi
exit $failed
