#!/usr/bin/env bash
# undo.sh: what undo data costs. Runs alternate between undo = on and off on one systemd host (root), as a login with sudo.
#   converged   modules and commands that change nothing
#   changing    every task changes a file in /etc
#   cold        converged, with a new become worker, which has to read /etc for the commands; it has no limit
#   cold-files  the same without the commands
# RUNS=15 timed runs of each. The last line says "bench-undo: ok" or which median is above its limit.
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=${VOLANT_BIN:-$PWD/bin}:$PATH
work=$(mktemp -d "${TMPDIR:-/tmp}/volant-bench-undo.XXXXXX")
trap 'volant-lab down --dir "$work/lab" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
volant-lab systemd up --hosts 1 --dir "$work/lab" >/dev/null
export VOLANT_STATE_DIR=$work/state
cat >"$work/site.yml" <<'END'
- hosts: all
  become: true
  tasks:
    - file: {path: /etc/bench, state: directory}
    - copy: {dest: "/etc/bench/{{ item }}.conf", content: "{{ (version ~ '\n') * 200 }}"}
      loop: "{{ range(40) | list }}"
    - lineinfile: {path: /etc/bench/lines, regexp: "^key{{ item }}=", line: "key{{ item }}={{ version }}", create: true}
      loop: "{{ range(20) | list }}"
    - shell: "grep -qsx {{ version }} /etc/bench/shell{{ item }} || echo {{ version }} >/etc/bench/shell{{ item }}"
      changed_when: false
      tags: commands
      loop: "{{ range(10) | list }}"
    - service: {name: systemd-journald, state: started}
END
# A change of sudoers ends the worker.
cat >"$work/cool.yml" <<'END'
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - file: {path: /etc/sudoers, state: touch}
END

# run UNDO VERSION [OPTION...]: prints the microseconds that a run takes.
run() {
  local begin=${EPOCHREALTIME/[.,]/}
  VOLANT_UNDO=$1 volant playbook -i "$work/lab/inventory.ini" -e "version=v$2" "${@:3}" "$work/site.yml" >"$work/out" 2>&1 || { cat "$work/out" >&2; return 1; }
  echo $((${EPOCHREALTIME/[.,]/} - begin))
}
cool() {
  VOLANT_UNDO=off volant playbook -i "$work/lab/inventory.ini" "$work/cool.yml" >"$work/out" 2>&1 || { cat "$work/out" >&2; return 1; }
}
median() { sort -n "$1" | awk '{v[NR] = $1} END {print v[int((NR + 1) / 2)]}'; }

run on 0 >/dev/null
version=0 short=
# The limit of a converged run allows for noise.
for spec in converged:0:2 changing:1:5 cold:0: cold-files:0:2; do
  IFS=: read -r name step limit <<<"$spec"
  options=()
  [ "$name" != cold-files ] || options=(--skip-tags commands)
  for i in $(seq "${RUNS:-15}"); do
    order=(on off)
    ((i % 2)) || order=(off on)
    for undo in "${order[@]}"; do
      version=$((version + step))
      [[ $name != cold* ]] || cool
      run "$undo" "$version" "${options[@]}" >>"$work/$name.$undo"
    done
  done
  on=$(median "$work/$name.on") off=$(median "$work/$name.off")
  awk -v name="$name" -v on="$on" -v off="$off" 'BEGIN {printf "%-10s off %7.1f ms   on %7.1f ms   %+5.1f%%\n", name, off / 1000, on / 1000, (on / off - 1) * 100}'
  [ -z "$limit" ] || ((on * 100 <= off * (100 + limit))) || short="$short; $name is more than $limit% slower"
done
[ -z "$short" ] || { echo "bench-undo:${short#;}"; exit 1; }
echo "bench-undo: ok"
