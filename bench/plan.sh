#!/usr/bin/env bash
# plan.sh: a plan beside a check run with diffs, on simulated agents. The target is at most 1.2 times.
# HOSTS (1000) and RUNS (5) choose how much. The runs alternate, and the medians are compared.
set -euo pipefail
# shellcheck source=bench/simulator.sh
source "$(dirname "$0")/simulator.sh"
bin=${VOLANT_BIN:-$PWD/bin}
work=$(mktemp -d /tmp/volant-bench-plan-XXXX)
sim=
cleanup() {
  [ -z "$sim" ] || { kill "$sim" 2>/dev/null || true; wait "$sim" 2>/dev/null || true; }
  rm -rf "$work"
}
trap cleanup EXIT
ulimit -n "$(ulimit -Hn)"
cd "$work"
export ANSIBLE_CONFIG="$work/ansible.cfg" XDG_CACHE_HOME="$work/cache" VOLANT_STATE_DIR="$work/sim/state" ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3
printf '[defaults]\ngathering = explicit\ninventory = sim/inventory.ini\n' > ansible.cfg
printf 'name {{ inventory_hostname }}\n{%% for i in range(40) %%}\noption{{ i }} on\n{%% endfor %%}\n' > conf.j2
cat > site.yml <<'YAML'
- hosts: all
  tasks:
  - file: {path: "{{ playbook_dir }}", state: directory}
  - {copy: {src: ansible.cfg, dest: "{{ playbook_dir }}/ansible.cfg"}, loop: [1, 2, 3]}
  - {stat: {path: "{{ playbook_dir }}"}, register: found}
  - {template: {src: conf.j2, dest: "{{ playbook_dir }}/{{ inventory_hostname }}.conf", mode: "0644"}, when: found.stat.exists, notify: reload}
  handlers:
  - {name: reload, command: /bin/true}
YAML

"$bin/volant-lab" simulate --agents "${HOSTS:-1000}" --memory --modules --dir sim > sim.log 2>&1 &
sim=$!
wait_for_simulator "$sim" sim.log

# timed NAME ARGUMENT...: runs volant and appends its milliseconds to NAME.ms.
timed() {
  local name=$1 begin
  shift
  begin=$(date +%s%3N)
  "$bin/volant" "$@" > "$name.out" 2>&1 || { grep -m 5 "^fatal:" "$name.out" || tail -n 20 "$name.out"; exit 1; }
  echo $(($(date +%s%3N) - begin)) >> "$name.ms"
}
median() { sort -n "$1.ms" | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }

timed warm playbook site.yml --check --diff
for _ in $(seq "${RUNS:-5}"); do
  timed check playbook site.yml --check --diff
  timed plan plan site.yml --out site.plan
done
grep "^Plan: 1 to [a-z]*, on [0-9]* of ${HOSTS:-1000} hosts" plan.out || { tail -n 20 plan.out; exit 1; }
awk -v check="$(median check)" -v plan="$(median plan)" -v size="$(wc -c < site.plan)" 'BEGIN {
  printf "check run %d ms, plan %d ms: %.2f times; the file has %d bytes\n", check, plan, plan / check, size
  exit plan > 1.2 * check
}'
