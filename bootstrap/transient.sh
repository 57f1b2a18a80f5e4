#!/bin/sh
# transient.sh runs an agent for one run, in a directory of its own inside the agent home. An
# installed agent and other runs are not touched. Standard input is the packed agent and, after
# the mark, the request. Because the request waits for the mark, head cannot read too much.
#
# The agent removes the directory when it ends. The trap does so if the upload breaks off or the
# agent is killed. Another run may remove the empty home at any time, hence the attempts.
#
# Replaced before it is sent: HOME_DIR, RUN_NAME, SHORT and DIGEST (of the agent), SIZE (packed),
# UNPACK by a command.
h=HOME_DIR
d="$h/RUN_NAME"
n="$d/bin/volant-agent-SHORT"
o=$(umask)
umask 077
finish() {
  if [ -e "$d/users" ]; then
    "$n" sweep --home "$d"
  elif [ ! -L "$h" ]; then
    rm -rf "$d"
    case $h in
      */volant-agent*) rmdir "$h/bin"; rmdir "$h";;
    esac
    case $h in
      */.local/share/volant-agent*) rmdir "${h%/*}" "${h%/*/*}";;
    esac
  fi
}
trap 'finish > /dev/null 2>&1' 0
trap 'exit 1' HUP INT PIPE TERM
for _ in 1 2 3; do
  # shellcheck disable=SC3067 # test -O is in every sh of Linux
  mkdir -p "$h" && [ -O "$h" ] && [ ! -L "$h" ] && mkdir "$d" "$d/bin" && break
done
if ! head -c SIZE | { UNPACK > "$n" || { cat > /dev/null; false; }; } || ! chmod 755 "$n"; then
  echo
  echo VOLANT-UPLOAD write
  exit 1
fi
r=0
s=$( { "$n" version --digest; } 2>&1 ) || { r=$? e=$s; s=$(sha256sum < "$n") || s=DIGEST; }
case $s in
  *DIGEST*) ;;
  *) echo; echo VOLANT-UPLOAD digest "$s"; exit 1;;
esac
[ "$r" = 0 ] || { echo; echo VOLANT-UPLOAD exec "$r" "$e"; exit 1; }
umask "$o"
echo
echo VOLANT-UPLOADED
"$n" enrol --home "$d"
