#!/usr/bin/env bash
# public.sh: the playbooks of bench/public with Volant and with ansible-core (pipelining), each side on a new
# systemd host (root). Prints the times of the first and second pass, and whether the status of each task and item
# and the recap are equal. Exits with 1 if a pass fails or they differ. The output of each pass is in dist/bench-public.
#
# Name one or more collections, each by the directory that holds its roles/:
#   K3S=DIR         a checkout of k3s-io/k3s-ansible
#   HARDENING=DIR   a checkout of dev-sec/ansible-collection-hardening
#   DEBOPS=DIR      ansible_collections/debops/debops of the Python package debops
#
#   ANSIBLE_COLLECTIONS_PATH   where ansible.posix, community.general and community.crypto are
#   SIDES=volant               run one side, and compare with the last run of the other
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
out=$root/dist/bench-public
work=$(mktemp -d "${TMPDIR:-/tmp}/volant-bench-public.XXXXXX")
export PATH=$root/bin:$PATH VOLANT_ANSIBLE_CORE=${VOLANT_ANSIBLE_CORE:-$root/.cache/reference}
export VOLANT_LAB_DIR=$work/lab VOLANT_STATE_DIR=$work/state ANSIBLE_CONFIG=$work/ansible.cfg
export ANSIBLE_COLLECTIONS_PATH=$work:${ANSIBLE_COLLECTIONS_PATH:-$HOME/.ansible/collections}
export ANSIBLE_NOCOLOR=1 ANSIBLE_PIPELINING=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 LC_ALL=C.UTF-8
trap 'volant-lab down >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
playbooks=()

refuse() {
  echo "bench-public: $1" >&2
  exit 2
}

# add PLAYBOOK NAMESPACE COLLECTION DIR installs the collection, if its directory was named.
add() {
  [ -n "$4" ] || return 0
  [ -d "$4/roles" ] || refuse "$4 has no directory roles"
  mkdir -p "$work/ansible_collections/$2"
  cp -a "$4/." "$work/ansible_collections/$2/$3"
  playbooks+=("$1")
}

# passes PLAYBOOK SIDE COMMAND... runs both passes on a new host.
passes() {
  local playbook=$1 side=$2 pass file code TIMEFORMAT='%R %U %S'
  shift 2
  rm -f "$out/$playbook".*."$side".*
  volant-lab systemd up --hosts 1
  for pass in first second; do
    file=$out/$playbook.$pass.$side code=0
    { time "$@" -i "$work/lab/inventory.ini" "$root/bench/public/$playbook.yml" </dev/null >"$file.out" 2>"$file.err"; } 2>"$work/time" || code=$?
    echo "$code $(cat "$work/time") $(cut -d' ' -f1 /proc/loadavg)" >"$file.time"
  done
  volant-lab down
  rm -rf "$work/lab"
}

# statuses FILE prints the names of tasks, the status of each task and item, and the recap.
statuses() {
  grep -oE '^(TASK|RUNNING HANDLER) \[.*\]|^(ok|changed|skipping|failed|fatal): \[[^]]*\]|^\.\.\.ignoring|^h1 +: ok=.*' "$1"
}

# row PLAYBOOK PASS prints a row of the table. It fails if a side failed or the sides differ.
row() {
  local file=$out/$1.$2 results=equal
  if [ ! -f "$file.volant.time" ] || [ ! -f "$file.ansible-core.time" ]; then
    echo "| $1, $2 | only one side has run |"
    return
  fi
  diff -U2 <(statuses "$file.ansible-core.out") <(statuses "$file.volant.out") >"$file.diff" || results="differ: $file.diff"
  if grep -qv '^0 ' "$file".*.time; then results="failed: $file.*.out"; fi
  printf '| %s, %s | %d |' "$1" "$2" "$(grep -cE '^(TASK|RUNNING HANDLER) ' "$file.ansible-core.out")"
  awk '{ wall[NR] = $2; printf " %.2f s | %.2f s | %.1f |", $2, $3 + $4, $5 } END { printf " %.1f |", wall[2] / wall[1] }' \
    "$file.volant.time" "$file.ansible-core.time"
  echo " $results |"
  [ "$results" = equal ]
}

add k3s k3s orchestration "${K3S:-}"
add hardening devsec hardening "${HARDENING:-}"
add debops debops debops "${DEBOPS:-}"
[ ${#playbooks[@]} -gt 0 ] || refuse "set K3S, HARDENING or DEBOPS to a directory; the top of $0 says which"
sides=${SIDES:-volant,ansible-core}
mkdir -p "$out"
touch "$ANSIBLE_CONFIG"
for playbook in "${playbooks[@]}"; do
  for side in ${sides//,/ }; do
    case $side in
    volant) passes "$playbook" "$side" volant playbook --profile ;;
    ansible-core) passes "$playbook" "$side" "$VOLANT_ANSIBLE_CORE/bin/ansible-playbook" ;;
    *) refuse "SIDES takes volant and ansible-core, not $side" ;;
    esac
  done
done
echo "| pass | tasks | Volant | CPU | load | ansible-core | CPU | load | times | results |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |"
code=0
for playbook in "${playbooks[@]}"; do
  row "$playbook" first || code=1
  row "$playbook" second || code=1
done
exit $code
