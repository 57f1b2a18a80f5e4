#!/bin/sh
# agent.sh finds the installed agent where probe.sh would have put it, and runs it. An agent
# whose program cannot be run is blocked. One that is still running is reported first, because
# it keeps serving its controllers.
#
# Replaced before it is sent: ARGUMENTS by quoted words; ON_BLOCKED by report or remove;
# ON_USABLE by run or list; ON_ORPHAN by report, stop or nothing.
#
# shellcheck disable=SC2154,SC2317,SC2329,SC3067 # copy and agent_pid are set by shared functions
u=$(id -u)
r=
[ "$u" = 0 ] && r=/var/lib/volant-agent

# run replaces the script with the agent in d.
run() {
  echo
  echo VOLANT-AGENT
  exec "$d/bin/volant-agent" ARGUMENTS --home "$d"
}

# list prints the home d.
list() {
  printf '\nVOLANT-HOME %s\n' "$d"
}

# report prints why the agent in d is blocked, and ends the script.
report() {
  printf '\nVOLANT-BLOCKED %s\n' "The agent in $d is $state, but $why."
  exit 0
}

# orphan tells whether a process of this login serves d, which may have been deleted, and sets
# agent_pid. Mount IDs distinguish it from an agent with the same path in a container.
orphan() {
  [ -n "$d" ] && read -r our_mount 2> /dev/null < /proc/self/mountinfo || return 1
  # shellcheck disable=SC2013 # the paths have no spaces
  for process in $(grep -lsF "$d" /proc/[0-9]*/cmdline); do
    process=${process%/*}
    agent_pid=${process##*/}
    tr '\0' ' ' < "$process/cmdline" | grep -qF " serve --home $d " || continue
    grep -q "^Uid:.${u}[^0-9]" "$process/status" || continue
    read -r its_mount < "$process/mountinfo" || continue
    [ "$its_mount" != "$our_mount" ] || return 0
  done 2> /dev/null
  return 1
}

# inaccessible tells whether d belongs to another user, or the login cannot enter it or a parent.
inaccessible() {
  [ -e "$d" ] && [ ! -O "$d" ] && return 0
  nearest=$d
  while [ ! -e "$nearest" ] && [ "$nearest" != "${nearest%/*}" ]; do
    nearest=${nearest%/*}
  done
  [ -d "$nearest" ] && [ ! -x "$nearest" ]
}

# stop ends the agent in d and removes its service.
stop() {
  unit=
  case $d in
    "$r") scope=--system unit=/etc/systemd/system/volant-agent.service;;
    "$HOME"/.local/share/*) scope=--user unit=$HOME/.config/systemd/user/${d##*/}.service;;
  esac
  if [ -f "$unit" ]; then
    export XDG_RUNTIME_DIR="${XDG_RUNTIME_DIR:-/run/user/$u}"
    systemctl "$scope" disable --quiet --now "${unit##*/}"
    rm -f "$unit" "${unit%/*}"/*.target.wants/"${unit##*/}"
    systemctl "$scope" daemon-reload
  fi
  [ "$d" != "$r" ] || rm -f /etc/needrestart/conf.d/volant-agent.conf /etc/runlevels/default/volant-agent /run/openrc/started/volant-agent /etc/init.d/volant-agent
  for signal in TERM 0 0 0 0 0 0 0 0 0 0 0 0 0 0 KILL; do
    runs_here "$d" || orphan || break
    kill -"$signal" "${agent_pid%,}"
    sleep 1
  done
  ! runs_here "$d" || report
}

# remove uninstalls the agent in d without its program. Lingering stays, as services may need it.
remove() {
  [ "$state" = running ] || ! in_use "$d" || report
  : > "$d/uninstalling"
  stop
  [ ! -f "$d/worker-copy" ] || case $(cat "$d/worker-copy") in
    */volant-worker-"$u"-*/volant-agent) rm -rf "$(dirname "$(cat "$d/worker-copy")")";;
  esac
  rm -rf "$d" || report
  case $d in
    */.local/share/volant-agent*) rmdir "${d%/*}" "${d%/*/*}" 2> /dev/null;;
  esac
}

# look sets state and, if the agent in d is blocked, why. It fails if there is no agent.
look() {
  [ -n "$d" ] && [ -O "$d" ] || return 1
  state=stopped why=
  ! runs_here "$d" || state=running
  if [ ! -e "$d/bin/volant-agent" ]; then
    why="its program is missing"
    [ "$state" = running ]
  elif untrusted_link "$d"; then
    why="its program $copy is not used because users other than root can replace it"
  elif [ ! -x "$d/bin/volant-agent" ]; then
    why="its program cannot be executed (check for a noexec mount)"
  elif [ ! -s "$d/bin/volant-agent" ]; then
    why="its program is empty"
  fi
}

if [ -n "$VOLANT_AGENT_HOME" ]; then
  set -- "$VOLANT_AGENT_HOME"
else
  set -- "$r" "$(home_in "$HOME")" /var/tmp/volant-agent-"$u"-* /dev/shm/volant-agent-"$u"-* /tmp/volant-agent-"$u"-*
fi
for d in "$@"; do
  look && [ -n "$why" ] && [ "$state" = running ] && ON_BLOCKED
done
for d in "$@"; do
  look && [ -z "$why" ] && ON_USABLE
done
for d in "$@"; do
  look && [ -n "$why" ] && ON_BLOCKED
done
on_orphan=ON_ORPHAN
state=running why="its files were deleted"
for d in "$@"; do
  [ -n "$on_orphan" ] || break
  if ! inaccessible; then
    orphan && "$on_orphan"
  elif orphan; then
    printf '\nVOLANT-RUNNING-INACCESSIBLE %s\n' "$d"
  else
    printf '\nVOLANT-INACCESSIBLE %s\n' "$d"
  fi
done
echo
echo VOLANT-NO-AGENT
