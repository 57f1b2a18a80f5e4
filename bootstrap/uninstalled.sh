#!/bin/sh
# uninstalled.sh tells whether an agent that was met is gone although the system was not
# started again since. It compares, in hundredths of a second, how long ago the agent was
# met with the age of process 1. It also removes the directories that the probe has just made.
#
# Replaced before it is sent: HOME_DIR, MET_DIR (the home of the agent that was met),
# MET_BOOT (the boot id then), MET_AGO.
d=HOME_DIR
ago=MET_AGO
there() {
  [ -e "$1/bin/volant-agent" ] || [ -L "$1/bin/volant-agent" ]
}

# younger tells whether process 1 started after the agent was met, as in a container that
# was made again.
younger() {
  s=$(cat /proc/1/stat 2> /dev/null) && read -r up rest < /proc/uptime || return 1
  # shellcheck disable=SC2086 # the fields behind the name
  set -- ${s##*) }
  [ $# -gt 20 ] && shift 19 && [ $((${up%.*} * 100 - $1)) -lt "$ago" ]
}

# released tells whether the agent has since made way for a command such as usermod.
released() {
  t=$(stat -c %Y /run/volant-agent-released 2> /dev/null) && [ $((($(date +%s) - t) * 100)) -le "$ago" ]
}

if ! there "$d" && ! there MET_DIR && [ "$(cat /proc/sys/kernel/random/boot_id)" = MET_BOOT ] && ! younger && ! released; then
  echo
  echo VOLANT-UNINSTALLED
  rmdir "$d/bin" "$d" 2> /dev/null
  case $d in
    */.local/share/volant-agent*) rmdir "${d%/*}" "${d%/*/*}" 2> /dev/null;;
  esac
fi
