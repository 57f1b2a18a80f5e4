#!/bin/sh
# agent.sh finds the installed agent where probe.sh would have put it, and runs it.
#
# Replaced before it is sent: ARGUMENTS by quoted words.
u=$(id -u)
r=
[ "$u" = 0 ] && r=/var/lib/volant-agent
for d in "$VOLANT_AGENT_HOME" "$r" "$(home_in "$HOME")" /var/tmp/volant-agent-"$u"-* /dev/shm/volant-agent-"$u"-* /tmp/volant-agent-"$u"-*; do
  [ -n "$d" ] && [ -O "$d" ] && [ -x "$d/bin/volant-agent" ] && {
    echo
    echo VOLANT-AGENT
    exec "$d/bin/volant-agent" ARGUMENTS --home "$d"
  }
  [ -z "$VOLANT_AGENT_HOME" ] || break
done
echo
echo VOLANT-NO-AGENT
