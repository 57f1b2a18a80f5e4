#!/usr/bin/env bash
# links.sh: what links cost. Agents are simulated on the same machine
# (volant-lab simulate: in as few processes as the limit of descriptors allows),
# each with a key, port and QUIC of its own.
#   warm connect of 1,000 and 10,000    a ping each, no SSH, links from nothing
#   memory and descriptors a link       of the controller while the links are held
#   reconnect storm                     the controller killed at 10,000 links and started again
#   few descriptors                     the same with ulimit -n 256
#   kept connections                    the next run, with keep_connections
#   cold bootstrap of 100 hosts         the process lab: SSH, upload, enrolment, ping
#   hosts that only SSH reaches         the same lab: logins of the next run; a host takes 35 MB of memory
#   floors                              QUIC alone on as many links; only unpacking as many agents
# BEFORE=path/volant also connects and installs with an earlier build. Both builds call the same simulated agents.
# SIZES="1000 10000" COLD=100 THROUGH_SSH=100 choose how much; BRIEF=1 leaves out the QUIC floor, the storm and few descriptors.
# More than 25,000 agents need more ports than Linux offers by default: see sizing.sh. The last line says "bench-links: ok" or what fell short.
set -euo pipefail
# shellcheck source=bench/simulator.sh
source "$(dirname "$0")/simulator.sh"
bin=${VOLANT_BIN:-$PWD/bin}
sizes=${SIZES-1000 10000}
cold=${COLD:-100}
through=${THROUGH_SSH:-100}
work=$(mktemp -d /tmp/volant-bench-links-XXXX)
sim=
cleanup() {
  [ -z "$sim" ] || { kill "$sim" 2>/dev/null || true; wait "$sim" 2>/dev/null || true; }
  [ ! -d "$work/cold" ] || "$bin/volant-lab" down --dir "$work/cold" > /dev/null 2>&1 || true
  rm -rf "$work"
}
trap cleanup EXIT
ulimit -n "$(ulimit -Hn)"
export ANSIBLE_NOCOLOR=1 ANSIBLE_CONFIG="$work/ansible.cfg" XDG_CACHE_HOME="$work/cache" ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3
printf '[defaults]\ngathering = explicit\n' > "$work/ansible.cfg"
cat > "$work/ping.yml" <<'EOF'
- hosts: all
  tasks:
  - ping:
EOF
cat > "$work/hold.yml" <<'EOF'
- hosts: all
  tasks:
  - ping:
  - debug: {msg: held}
    run_once: true
  - pause: {seconds: 600}
EOF
short=

# timed NAME COMMAND...: runs it and says wall and processor seconds, and the largest resident size.
timed() {
  local name=$1; shift
  python3 - "$name" "$work/out" "$@" <<'EOF'
import os, resource, subprocess, sys, time
name, out, cmd = sys.argv[1], sys.argv[2], sys.argv[3:]
begin = time.time()
with open(out, "wb") as f:
    code = subprocess.call(cmd, stdout=f, stderr=subprocess.STDOUT)
r = resource.getrusage(resource.RUSAGE_CHILDREN)
print("%-44s %7.1f s wall %7.1f s cpu %6d MB" % (name, time.time() - begin, r.ru_utime + r.ru_stime, r.ru_maxrss // 1024))
sys.exit(code)
EOF
}

# fell NAME: what fell short, and why.
fell() { short="$short; $1"; grep -m 3 '^fatal' "$work/out" || tail -n 5 "$work/out" || true; }

ok_hosts() { grep -cE '^[a-z0-9]+ +: ok=1 ' "$work/out" || true; }

# hold_links NAME PROGRAM: starts a run that keeps its $n links, and says when all have answered. Its pid is in $hold.
hold_links() {
  local begin
  : > "$work/hold.log"
  "$2" playbook -i "$work/sim$n/inventory.ini" "$work/hold.yml" > "$work/hold.log" 2>&1 &
  hold=$! begin=$(date +%s%3N)
  for _ in $(seq $((1200 + n / 10))); do grep -q '"msg": "held"' "$work/hold.log" && break; kill -0 $hold 2>/dev/null || break; sleep 0.1; done
  printf '%-44s %7d ms\n' "$1" $(($(date +%s%3N) - begin))
  [ "$(grep -c '^ok: ' "$work/hold.log")" = $((n + 1)) ] || short="$short; $1"
}

# ticks PID...: the processor time of the processes together, in hundredths of a second.
ticks() { local pid; for pid; do cat "/proc/$pid/stat"; done | awk '{t += $14 + $15} END {print t}'; }

# family PID: the process and its descendants.
family() { local child; echo "$1"; for child in $(pgrep -P "$1"); do family "$child"; done; }

# megabytes FIELD PID...: a size in /proc/PID/status, of the processes together.
megabytes() { local pid; for pid in "${@:2}"; do cat "/proc/$pid/status"; done | awk -v f="$1:" '$1 == f {k += $2} END {print int(k / 1024)}'; }

# idle NAME PID: what a process with $n links takes while nothing runs.
idle() {
  local rss fds before
  rss=$(megabytes VmRSS "$2") fds=$(find "/proc/$2/fd" -mindepth 1 | wc -l) before=$(ticks "$2")
  sleep 15 # one heartbeat of each link
  printf '%-44s %7d MB, %d KB a link, %d descriptors, %s %% of a core idle\n' "$1" "$rss" $((rss * 1024 / n)) "$fds" $((($(ticks "$2") - before) / 15))
}

# pool_pid: the pool of $VOLANT_STATE_DIR.
pool_pid() {
  local pid
  for pid in $(pgrep -xf 'volant pool'); do
    [ -z "$(find "/proc/$pid/fd" -lname "$VOLANT_STATE_DIR/pool*.lock" 2>/dev/null)" ] || echo "$pid"
  done
}

# pooled FILE: how many links of a run came from the pool, by its metrics.
pooled() { awk '/^volant_run_connects.*way="pool"/{n = $NF} END {print n + 0}' "$1"; }

for n in $sizes; do
  if [ -z "${BRIEF:-}" ]; then
    go test ./wire/session -run '^$' -bench BareLinks -benchtime "${n}x" > "$work/out" || fell "floor $n"
    sed -n 's/^BenchmarkBareLinks[-0-9]*/floor, QUIC alone:/p' "$work/out" | tr -s ' \t' ' '
  fi
  "$bin/volant-lab" simulate --agents "$n" --memory --dir "$work/sim$n" > "$work/sim.log" 2>&1 &
  sim=$!
  wait_for_simulator "$sim" "$work/sim.log"
  export VOLANT_STATE_DIR="$work/sim$n/state"
  timed "warm connect of $n agents and a ping each" "$bin/volant" playbook -i "$work/sim$n/inventory.ini" "$work/ping.yml" || fell "connect $n"
  [ "$(ok_hosts)" = "$n" ] || fell "only $(ok_hosts) of $n answered"

  if [ -n "${BEFORE:-}" ]; then
    timed "the same with the earlier build" "$BEFORE" playbook -i "$work/sim$n/inventory.ini" "$work/ping.yml" || echo "it failed: $(ok_hosts) answered"
    sleep $((n / 250)) # until the links that it did not close have timed out
  fi
  hold_links "until all $n have answered" "$bin/volant"
  sleep 10 # what connecting needed is given back once that is over
  idle "controller with $n links held" $hold
  kill -9 $hold; wait $hold 2>/dev/null || true
  if [ -z "${BRIEF:-}" ]; then
    timed "reconnect storm: killed, all $n back" "$bin/volant" playbook -i "$work/sim$n/inventory.ini" "$work/ping.yml" || fell "storm $n"
    [ "$(ok_hosts)" = "$n" ] || fell "only $(ok_hosts) of $n came back"
    ( ulimit -n 256; timed "the same with ulimit -n 256" "$bin/volant" playbook -i "$work/sim$n/inventory.ini" "$work/ping.yml" ) || fell "few descriptors $n"
    [ "$(ok_hosts)" = "$n" ] || fell "only $(ok_hosts) of $n with 256 descriptors"
  fi
  VOLANT_KEEP_CONNECTIONS=10m "$bin/volant" playbook -i "$work/sim$n/inventory.ini" "$work/ping.yml" > "$work/out" || fell "filling the pool $n"
  sleep $((2 + n / 300)) # the pool connects
  pool=$(pool_pid)
  [ -n "$pool" ] || { echo "bench-links: no pool is running for $n agents"; exit 1; }
  idle "pool with $n connections" "$pool"
  mapfile -t agents < <(family "$sim")
  pool_before=$(ticks "$pool") agents_before=$(ticks "${agents[@]}")
  timed "the next run, with kept connections" "$bin/volant" playbook -i "$work/sim$n/inventory.ini" "$work/ping.yml" || fell "kept $n"
  [ "$(ok_hosts)" = "$n" ] || fell "only $(ok_hosts) of $n over kept connections"
  printf '%-44s %7d ms cpu, %d MB at most\n' \
    "  the pool in that run" $((($(ticks "$pool") - pool_before) * 10)) "$(megabytes VmHWM "$pool")" \
    "  the simulated agents in that run" $((($(ticks "${agents[@]}") - agents_before) * 10)) "$(megabytes VmHWM "${agents[@]}")"
  "$bin/volant" playbook -i "$work/sim$n/inventory.ini" "$work/ping.yml" --metrics-file "$work/kept.prom" > "$work/out" || fell "kept $n, with metrics"
  [ "$(pooled "$work/kept.prom")" = "$n" ] || fell "only $(pooled "$work/kept.prom") of $n connections were kept"
  hold_links "the same, until all have answered" "$bin/volant"
  kill -9 $hold; wait $hold 2>/dev/null || true
  rm "$VOLANT_STATE_DIR"/pool*.sock # ends the pool
  kill "$sim"; wait "$sim" 2>/dev/null || true; sim=
done

if [ "$cold" -gt 0 ]; then
  "$bin/volant-lab" process up --hosts "$cold" --dir "$work/cold" > /dev/null
  export VOLANT_STATE_DIR="$work/coldstate"
  timed "cold bootstrap of $cold process-lab hosts" "$bin/volant" playbook -i "$work/cold/inventory.ini" "$work/ping.yml" || fell "cold bootstrap"
  [ "$(ok_hosts)" = "$cold" ] || fell "only $(ok_hosts) of $cold were installed"
  timed "the same again, agents resident" "$bin/volant" playbook -i "$work/cold/inventory.ini" "$work/ping.yml" || fell "warm"
  "$bin/volant-lab" down --dir "$work/cold" > /dev/null
  if [ -n "${BEFORE:-}" ]; then
    "$bin/volant-lab" process up --hosts "$cold" --dir "$work/cold" > /dev/null
    VOLANT_STATE_DIR="$work/beforestate" timed "cold bootstrap with the earlier build" "$BEFORE" playbook -i "$work/cold/inventory.ini" "$work/ping.yml" || echo "it failed"
    "$bin/volant-lab" down --dir "$work/cold" > /dev/null
  fi
  if command -v zstd > /dev/null; then
    zstd -q "$bin/volant-agent" -o "$work/agent.zst"
    seq -f "$work/unpacked%g" "$cold" > "$work/names"
    timed "floor: only unpacking $cold agents" xargs -a "$work/names" -n 1 -P "$(nproc)" zstd -qd "$work/agent.zst" -o || fell "unpacking"
    rm -f "$work"/unpacked*
  fi
fi

if [ "$through" -gt 0 ]; then
  "$bin/volant-lab" process up --hosts "$through" --dir "$work/cold" > /dev/null
  export VOLANT_STATE_DIR="$work/sshstate" VOLANT_AGENT_LISTEN=none
  ping=("$bin/volant" playbook -i "$work/cold/inventory.ini" "$work/ping.yml")
  VOLANT_KEEP_CONNECTIONS=no "${ping[@]}" > "$work/out" 2>&1 || fell "installing $through"
  VOLANT_KEEP_CONNECTIONS=10m timed "$through hosts through SSH, a login each" "${ping[@]}" || fell "through SSH"
  sleep $((2 + through / 25)) # the pool logs in
  timed "the next run" "${ping[@]}" --metrics-file "$work/ssh.prom" || fell "kept SSH"
  echo "its logins: $((through - $(pooled "$work/ssh.prom")))"
  [ "$(pooled "$work/ssh.prom")" = "$through" ] || fell "logins despite kept connections"
fi
[ -z "$short" ] || { echo "bench-links:${short#;}"; exit 1; }
echo "bench-links: ok"
