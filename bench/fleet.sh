#!/usr/bin/env bash
# fleet.sh [HOSTS...]: the controller's cost of converged check runs on simulated hosts (root; default 1000 hosts).
# The hosts answer with recorded results of this machine or, for the four public roles, of a systemd host, which needs
# Galaxy and apt. Each row is one run of a build (this or before) with a form; us/task is CPU time per task and host.
#
#   FORMS='ping same different roles'  the playbooks: those in bench/fleet, and bench/roles.yml
#   BEFORE=path/volant                 an earlier build to measure as well
#   RUNS=2                             timed runs after the first, which has no read-ahead
#   PROFILE=DIR                        write Go profiles of this build's last run to DIR/FORM
set -euo pipefail
# shellcheck source=bench/simulator.sh
source "$(dirname "$0")/simulator.sh"
cd "$(dirname "$0")/.."
root=$PWD bin=${VOLANT_BIN:-$PWD/bin} forms=${FORMS:-ping same different roles}
export VOLANT_ANSIBLE_CORE=${VOLANT_ANSIBLE_CORE:-$root/.cache/reference} ANSIBLE_ROLES_PATH=${ANSIBLE_ROLES_PATH:-$root/.cache/roles}
export ANSIBLE_NOCOLOR=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3

if [ "${1-}" != --inside ]; then
  for n; do
    [ "$n" != --help ] || { sed -n '/^set /q; s/^# \?//p' bench/fleet.sh; exit; }
    [[ $n =~ ^[1-9][0-9]{0,4}$ ]] || { echo "fleet.sh: $n is not a number of hosts" >&2; exit 2; }
  done
  work=$(mktemp -d) host=0
  trap '[ ! -d "$work/lab" ] || "$bin/volant-lab" down --dir "$work/lab" >/dev/null; rm -rf "$work"' EXIT
  if [[ $forms = *roles* ]]; then
    echo "fleet.sh: installing the four roles on a systemd host takes a minute" >&2
    bench/roles.sh "$ANSIBLE_ROLES_PATH"
    "$bin/volant-lab" systemd up --hosts 1 --dir "$work/lab" >/dev/null
    VOLANT_STATE_DIR=$work/state "$bin/volant" playbook -i "$work/lab/inventory.ini" bench/roles.yml >"$work/out" 2>&1 || { tail "$work/out"; exit 1; }
    host=$(grep -om 1 '"pid": *[0-9]*' "$work/lab/lab.json" | tr -dc 0-9)
    until grep -qE '^NSpid:.*[[:space:]]1$' "/proc/$host/status"; do host=$(pgrep -oP "$host"); done # the host's init
    mkdir -p "/proc/$host/root$work"
    cp "$bin/volant-lab" "/proc/$host/root$work/"
  fi
  unshare --net bench/fleet.sh --inside "$work" "$host" "${@:-1000}"
  exit
fi

work=$2 host=$3 simulator=
shift 3
stop() { [ -z "$simulator" ] || { pgrep -P "$simulator" | xargs -r kill; kill "$simulator"; wait "$simulator"; } 2>/dev/null || true; simulator=; }
trap stop EXIT
ip link set lo up
ulimit -n "$(ulimit -Hn)"
export XDG_CACHE_HOME=$work/cache
mkdir "$work/files"
# The value of -e would be masked as a secret. Simulated hosts have no other user to become.
printf '[all:vars]\nfleet_dir=%s/files\nansible_become_user=sim\n[empty]\n' "$work" >"$work/vars.ini"

# simulate FORM HOSTS starts the hosts, and sets playbook and lab.
simulate() {
  playbook=$root/bench/fleet/$1.yml lab=$work/$1-$2
  : >"$work/simulator"
  if [ "$1" = roles ]; then
    nsenter -t "$host" --mount --uts --pid --cgroup --root --wd "$work/volant-lab" simulate --agents "$2" --recorded --memory --dir "$lab" >"$work/simulator" 2>&1 &
    playbook=$root/bench/roles.yml lab=/proc/$host/root$lab
  else
    VOLANT_STATE_DIR=$work/state "$bin/volant" playbook -i s00000, -c local -e "fleet_dir=$work/files" "$playbook" >"$work/out" 2>&1 || { tail "$work/out"; exit 1; }
    "$bin/volant-lab" simulate --agents "$2" --recorded --memory --dir "$lab" >"$work/simulator" 2>&1 &
  fi
  simulator=$!
  wait_for_simulator "$simulator" "$work/simulator"
}

# measure NAME PROGRAM FORM HOSTS prints a row for each run.
measure() {
  rm -rf "$work/run"
  cp -r "$lab/state" "$work/run"
  for pass in $(seq 0 "${RUNS:-2}"); do
    profile=
    if [ -n "${PROFILE-}" ] && [ "$1" = this ] && [ "$pass" = "${RUNS:-2}" ]; then profile=$PROFILE/$3 && mkdir -p "$profile"; fi
    VOLANT_DEBUG_PROFILE=$profile VOLANT_STATE_DIR=$work/run /usr/bin/time -f '%e %U %S %M' -o "$work/time" \
      "$2" playbook -i "$lab/inventory.ini" -i "$work/vars.ini" "$playbook" --check >"$work/out" 2>&1 || true
    converged=$(grep -c 'changed=0 *unreachable=0 *failed=0' "$work/out" || true)
    [ "$converged" = "$4" ] || { echo "$1 $3: only $converged of $4 hosts are converged"; grep -B 1 -m 6 '^fatal: .s00001\|^changed: .s00001\|ERROR' "$work/out" | cut -c 1-300; status=1; }
    tasks=$(grep -m 1 'failed=' "$work/out" | awk -F '[= ]+' '{print $4 + $12}')
    tail -n 1 "$work/time" | awk -v row="$(printf '%-7s %-10s %6d %5d %5d' "$1" "$3" "$4" "$tasks" $((pass + 1)))" -v n=$(($4 * ${tasks:-1})) \
      '{printf "%s %8.1f %8.1f %7d %8.0f\n", row, $1, $2 + $3, $4 / 1024, ($2 + $3) * 1e6 / n}'
  done
}

status=0
echo "build   form        hosts tasks   run   wall s    CPU s     MiB  us/task"
for n; do
  for form in $forms; do
    simulate "$form" "$n"
    [ -z "${BEFORE-}" ] || measure before "$BEFORE" "$form" "$n"
    measure this "$bin/volant" "$form" "$n"
    stop
  done
done
exit $status
