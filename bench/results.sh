#!/usr/bin/env bash
# results.sh [HOSTS...]: the controller's cost of 610 KB of output from each simulated host
# (root; default 300 and 3000 hosts). The programs are those in VOLANT_BIN. Each row is one run;
# ms/MB is CPU time for each MB of output, less that of a ping.
#
#   FORMS='command short'  by default all for the first number of hosts, then only command:
#     command    lines of 61 bytes, not registered
#     short      lines of 6 bytes
#     busy       command, on one processor that a busy loop shares
#     terminal   command with -v, for a reader that stalls for three seconds
#     free       command with the strategy free
#     secret     command, while a secret is masked
#     failed     the command fails, so its output is shown and recorded
#     loop       ten items with a tenth of the output each
#     slurp      the output as a file
#     register   command, registered; this memory is needed
#   PROFILE=DIR            write Go profiles to DIR/FORM
set -euo pipefail
# shellcheck source=bench/simulator.sh
source "$(dirname "$0")/simulator.sh"
cd "$(dirname "$0")/.."
bin=${VOLANT_BIN:-$PWD/bin}
export VOLANT_ANSIBLE_CORE=${VOLANT_ANSIBLE_CORE:-$PWD/.cache/reference} ANSIBLE_NOCOLOR=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3

if [ "${1-}" != --inside ]; then
  for n; do
    [ "$n" != --help ] || { sed -n '/^set /q; s/^# \?//p' bench/results.sh; exit; }
    [[ $n =~ ^[1-9][0-9]{0,4}$ ]] || { echo "results.sh: $n is not a number of hosts" >&2; exit 2; }
  done
  [ $# -gt 0 ] || set -- 300 3000
  exec unshare --net bench/results.sh --inside "$@"
fi

shift
work=$(mktemp -d) simulator='' spinner='' status=0
stop() { [ -z "$1" ] || { kill "$1" && wait "$1"; } 2>/dev/null || true; }
trap 'stop "$simulator"; stop "$spinner"; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
ip link set lo up
ulimit -n "$(ulimit -Hn)"
export XDG_CACHE_HOME=$work/cache
awk 'BEGIN { for (i = 0; i < 10000; i++) printf "Jan  9 18:%02d:%02d app[%05d]: request %08x took %06d usec\n", i / 600, i % 60, 99999 * rand(), 2 ^ 31 * rand(), 999999 * rand() }' >"$work/log"
seq 10000 110000 >"$work/short"

# task FORM prints the task of a form.
task() {
  case $1 in
  ping) echo "ping: {}" ;;
  short) echo "command: cat $work/short" ;;
  failed) echo "{command: cat $work/log $work/missing, ignore_errors: true}" ;;
  loop) echo "{command: head -n 1000 $work/log, loop: '{{ range(10) | list }}'}" ;;
  slurp) echo "slurp: {src: $work/log}" ;;
  register) echo "{command: cat $work/log, register: log}" ;;
  *) echo "command: cat $work/log" ;;
  esac
}

# measure FORM HOSTS prints a row.
measure() {
  local strategy=linear stall=0 profile='' prefix=() options=() seconds user system kb cpu
  case $1 in
  busy)
    prefix=(taskset -c 0)
    taskset -c 0 sh -c 'while :; do :; done' &
    spinner=$!
    ;;
  terminal) options=(-v) stall=3 ;;
  free) strategy=free ;;
  secret) options=(-e ansible_become_password=correct-horse-battery) ;;
  esac
  printf -- '- hosts: all\n  gather_facts: false\n  strategy: %s\n  tasks:\n  - %s\n' $strategy "$(task "$1")" >"$work/site.yml"
  if [ -n "${PROFILE-}" ]; then profile=$PROFILE/$1 && mkdir -p "$profile"; fi
  VOLANT_DEBUG_PROFILE=$profile VOLANT_STATE_DIR=$lab/state /usr/bin/time -f '%e %U %S %M' -o "$work/time" \
    "${prefix[@]}" "$bin/volant" playbook -i "$lab/inventory.ini" "$work/site.yml" "${options[@]}" 2>&1 |
    { sleep $stall && grep -c 'unreachable=0 *failed=0'; } >"$work/finished" || true
  stop "$spinner"
  spinner=
  [ "$(cat "$work/finished")" = "$2" ] || { echo "$1: only $(cat "$work/finished") of $2 hosts have finished"; status=1; }
  read -r seconds user system kb < <(tail -n 1 "$work/time")
  cpu=$(awk "BEGIN { print $user + $system }")
  if [ "$1" = ping ]; then ping=$cpu; fi
  printf '%-9s %6d %8.1f %8.2f %7d %6.1f\n' "$1" "$2" "$seconds" "$cpu" $((kb / 1024)) "$(awk "BEGIN { print ($cpu - $ping) * 1000 / ($2 * 0.61) }")"
}

printf '%-9s %6s %8s %8s %7s %6s\n' form hosts seconds CPU MB ms/MB
forms=${FORMS:-command short busy terminal free secret failed loop slurp register}
for hosts; do
  lab=$work/$hosts
  : >"$work/simulator"
  "$bin/volant-lab" simulate --agents "$hosts" --recorded --memory --dir "$lab" >"$work/simulator" 2>&1 &
  simulator=$!
  wait_for_simulator "$simulator" "$work/simulator"
  for form in ping $forms; do measure "$form" "$hosts"; done
  stop "$simulator"
  simulator='' forms=${FORMS:-command}
done
exit $status
