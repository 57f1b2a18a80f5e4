#!/usr/bin/env bash
# changes.sh [HOSTS...] prints the controller's cost per host for the commands around a run that
# writes ten different files on each host. The agents are real, because undo needs their data.
set -euo pipefail
[ -n "${ISOLATED-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
ip link set lo up
bin=$(realpath "${BIN:-$(dirname "$0")/../bin}")
[ $# -gt 0 ] || set -- 20 200

work=$(mktemp -d)
trap '"$bin/volant-lab" down --dir "$work/lab" >/dev/null; rm -rf "$work"' EXIT
cd "$work"
export ANSIBLE_NOCOLOR=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_INVENTORY=$work/lab/inventory.ini
export VOLANT_STATE_DIR=$work/state XDG_CACHE_HOME=$work/cache
cat >site.yml <<'YAML'
- hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: "{{ playbook_dir }}/files/{{ inventory_hostname }}/{{ item }}", content: "of {{ inventory_hostname }}\n"}
      loop: "{{ range(10) | list }}"
YAML

# measure ARGUMENT... runs volant and prints one row.
measure() {
  /usr/bin/time -f '%U %S %e %M' -o time.txt "$bin/volant" "$@" >output.txt 2>&1 </dev/null || { tail output.txt >&2 && exit 1; }
  awk -v name="$*" -v hosts="$hosts" -v lines="$(wc -l <output.txt)" \
    '{ printf "%-26s %6d %12.2f %8.1f %6d %8d\n", name, hosts, ($1 + $2) * 1000 / hosts, $3, $4 / 1024, lines }' time.txt
}

printf '%-26s %6s %12s %8s %6s %8s\n' command hosts 'CPU ms/host' seconds MB lines
for hosts; do
  "$bin/volant-lab" process up --hosts "$hosts" --dir lab >/dev/null
  seq -f 'files/h%g' "$hosts" | xargs mkdir -p
  "$bin/volant" adhoc all -m ping >/dev/null
  measure plan site.yml
  measure playbook --diff site.yml
  measure runs show last
  measure undo last --check --diff
  "$bin/volant-lab" down --dir lab >/dev/null
  rm -rf files state
done
