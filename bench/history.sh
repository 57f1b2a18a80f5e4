#!/usr/bin/env bash
# history.sh [PART...] measures the commands around the history, with the programs in VOLANT_BIN.
#   records    searches of RECORDS (3070) records of HOSTS (2000) hosts; the target is 0.2 s
#   inventory  one task on one host of INVENTORY (20000); the target is a record of 10 KB
#   undo       the undo and the preview of changed text files; the target is twice the run
# Each figure is the best of RUNS (3), but a command that takes more than 2 s is not repeated.
# FILES="500x200" chooses the files and their lines. PROFILE, an absolute path, gets Go profiles.
set -euo pipefail
# shellcheck source=bench/simulator.sh
source "$(dirname "$0")/simulator.sh"
[ -n "${ISOLATED-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
ip link set lo up
ulimit -n "$(ulimit -Hn)"
bin=$(realpath "${VOLANT_BIN:-$(dirname "$0")/../bin}")
[ $# -gt 0 ] || set -- records inventory undo

work=$(mktemp -d "${TMPDIR:-/tmp}/volant-bench-history.XXXXXX")
simulator=
stop_simulator() {
  [ -z "$simulator" ] || { kill "$simulator" && wait "$simulator"; } || true
  simulator=
}
cleanup() {
  stop_simulator
  "$bin/volant-lab" down --dir "$work/lab" >/dev/null 2>&1 || true
  rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 130' INT TERM
chmod 755 "$work" # the diffs of private files would be left out
cd "$work"
export ANSIBLE_NOCOLOR=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 XDG_CACHE_HOME=$work/cache VOLANT_STATE_DIR=$work/state

# timed ARGUMENT... runs volant, and sets ms and cpu. It expects the exit code in CODE, or 0.
timed() {
  local TIMEFORMAT='%3R %3U %3S' code=0 user system
  if [ -n "${PROFILE-}" ]; then
    local -x VOLANT_DEBUG_PROFILE
    VOLANT_DEBUG_PROFILE=$PROFILE/$(printf %s "$*" | tr -cs a-z0-9 _)
    mkdir -p "$VOLANT_DEBUG_PROFILE"
  fi
  { time "$bin/volant" "$@" >"$work/output" 2>&1 </dev/null || code=$?; } 2>"$work/time"
  [ "$code" = "${CODE:-0}" ] || { echo "volant $*: exit code $code" && tail "$work/output" && exit 1; } >&2
  read -r ms user system < <(tr -d ., <"$work/time")
  ms=$((10#$ms)) cpu=$((10#$user + 10#$system))
}
row() { printf '%-58s %8s %8s  %s\n' "$@"; }

# measure LABEL ARGUMENT... prints the best time of a command. PREPARE is a function to call before
# each run.
measure() {
  local best=
  for _ in $(seq "${RUNS:-3}"); do
    "${PREPARE:-true}"
    timed "${@:2}"
    [ -n "$best" ] && ((ms >= best)) || best=$ms best_cpu=$cpu
    ((ms <= 2000)) || break
  done
  row "$1" "$best" "$best_cpu" ""
}

# playbook HOSTS TASK prints a playbook.
playbook() { printf -- '- hosts: %s\n  gather_facts: false\n  tasks:\n  - %s\n' "$1" "$2"; }

forget_cleaning() { rm -f "$VOLANT_STATE_DIR/records/.cleaned"; }

records() {
  local -x VOLANT_STATE_DIR=$work/simulated/state ANSIBLE_INVENTORY=$work/simulated/inventory.ini
  local dir=$VOLANT_STATE_DIR/records count=${RECORDS:-3070} copies
  "$bin/volant-lab" simulate --agents "${HOSTS:-2000}" --memory --modules --dir simulated >simulator.log 2>&1 &
  simulator=$!
  wait_for_simulator "$simulator" simulator.log
  mkdir -p fleet
  playbook all 'copy: {dest: "{{ playbook_dir }}/fleet/{{ inventory_hostname }}", content: text}' >fleet.yml
  timed playbook fleet.yml
  timed playbook fleet.yml
  mapfile -t copies < <(find "$dir" -name '*.jsonl.zst' | sort)

  # The history has copies of the converged run, and of the changing one as its oldest ten percent.
  # Like the records that runs write, they come with their entries of the index, apart from the
  # latest hundred.
  python3 - "$dir" "$count" "${copies[@]}" <<'PYTHON'
import os, shutil, sys, time
directory, count, changing, converged = sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4]
for i in range(count):
    name = time.strftime("%Y%m%d-%H%M%S-0000", time.gmtime(time.time() - 3600 - 600 * i))
    source = changing if i > count * 0.9 else converged
    shutil.copy2(source, f"{directory}/{name}.jsonl.zst")
    entry = f"{directory}/.index/{os.path.basename(source).split('.')[0]}"
    if i >= 100 and os.path.exists(entry):
        shutil.copy(entry, f"{directory}/.index/{name}")
PYTHON
  RUNS=1 measure "runs --host, first after 100 records were copied in" runs --host other
  measure "runs" runs
  measure "runs --host, of every record" runs --host s00001
  measure "runs --host, of no record" runs --host other
  measure "runs --failed, of no record" runs --failed
  measure "runs host" runs host s00001
  measure "runs show last" runs show last
  measure "runs show, of the oldest run" runs show "$(find "$dir" -name '*-0000.jsonl.zst' -printf '%f\n' | sort | sed -n '1s/\..*//p')"
  measure "playbook --resume" playbook --resume
  # A simulated host is reached, but has no undo store.
  CODE=1 measure "blame" blame s00001 "$work/fleet/s00001"
  CODE=1 measure "blame, of a host of no record" blame other /etc/motd
  rm "${copies[0]}"
  measure "undo last --check, after runs that changed nothing" undo last --check
  PREPARE=forget_cleaning measure "a ping of one host, with the daily cleaning" adhoc s00001 -m ping
  measure "a ping of one host" adhoc s00001 -m ping
  stop_simulator
}

inventory() {
  local count=${INVENTORY:-20000}
  awk -v count="$count" 'BEGIN {
    for (i = 0; i < count; i++) {
      if (i % 100 == 0) printf "[rack%d]\n", i / 100
      printf "web%05d.example.com ansible_connection=local number=%d\n", i, i
    }
  }' >large.ini
  playbook web00001.example.com 'debug: {msg: text}' >one.yml
  measure "one host of $count: --list-hosts" playbook -i large.ini one.yml --list-hosts
  measure "one host of $count: one task" playbook -i large.ini one.yml
  row "one host of $count: the record" "" "" "$(find state/records -name '*.jsonl.zst' -printf '%f %s\n' | sort | sed -n '$s/.* //p') bytes"
}

# undo_files COUNT LINES changes every line of some files, and undoes that.
undo_files() {
  local label="$1 files of $2 lines" run
  mkdir source target
  python3 - "$1" "$2" <<'PYTHON'
import sys
for i in range(int(sys.argv[1])):
    for directory in "source", "target":
        with open(f"{directory}/{i}.conf", "w") as f:
            f.writelines(f"option_{n} = the {directory} value {i * n} of file {i}\n" for n in range(int(sys.argv[2])))
PYTHON
  timed playbook files.yml
  run=$ms
  row "$label: the run" "$ms" "$cpu" ""
  for options in --check "--check --diff" --yes; do
    # shellcheck disable=SC2086 # several options
    timed undo last $options
    row "$label: undo $options" "$ms" "$cpu" "$(awk -v a="$ms" -v b="$run" 'BEGIN { printf "%.1f times the run", a / b }')"
  done
  ! grep -rq source target || { echo "the undo has left changes" >&2 && exit 1; }
  rm -r source target
}

undo() {
  local -x ANSIBLE_INVENTORY=$work/lab/inventory.ini
  "$bin/volant-lab" process up --hosts 1 --dir lab >/dev/null 2>&1
  playbook all 'copy: {src: source/, dest: "{{ playbook_dir }}/target/"}' >files.yml
  timed adhoc all -m ping
  for size in ${FILES:-500x200 50x10000 5000x20}; do
    undo_files "${size%x*}" "${size#*x}"
  done
}

row "" ms "CPU ms" ""
for part; do
  case $part in
  records | inventory | undo) "$part" ;;
  *) echo "history: unknown part $part" >&2 && exit 2 ;;
  esac
done
