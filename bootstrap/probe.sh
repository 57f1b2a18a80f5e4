#!/bin/sh
# probe.sh looks at a host before an agent is installed there. It prints one fact a line
# between two marks. When the wanted agent is there, it enrols the controller at once, with
# the request from standard input.
#
# The agent's home is the first candidate directory that can be written and lets programs run.
# Directories in places where everyone may write have random names. They are found again by
# their owner and mode, and are made with mkdir, which follows no link.
#
# The agent is started with the umask of the login, which it uses for its sub-tasks.
#
# Where there is no agent at all, and room for one, it installs the agent in the same command:
# behind the last mark it says so, and the agent follows on standard input.
#
# Replaced before it is sent: "WANTED) ;;" by a case for each machine there is an agent for,
# which sets w to the agent's short digest, sum to the whole one and need to the KiB it takes;
# RANDOM_NAME; ENROL by a command; MAY_INSTALL by true or false; INSTALL by upload.sh.
#
# shellcheck disable=SC2012,SC2034,SC3067
# ls shows mode and type in one word on every system; read names fields that nobody needs;
# test -O is in every sh of Linux.
o=$(umask)
umask 077
echo
echo VOLANT-PROBE-BEGIN
s=$(uname -s)
echo "system $s"
m=$(uname -m)
echo "machine $m"
u=$(id -u)
echo "uid $u"
z=
command -v gzip > /dev/null 2>&1 && z=yes && echo "gzip yes"
command -v zstd > /dev/null 2>&1 && echo "zstd yes"
for p in python3 /usr/bin/python3 /usr/libexec/platform-python; do
  q=$(command -v "$p" 2> /dev/null) && { echo "python $q"; break; }
done
case $m in
  WANTED) ;;
  *) w=;;
esac

# try DIR makes it the home (d) if it can be one, and else prints why not.
try() {
  [ -n "$1" ] || return 1
  n=
  [ -d "$1" ] || n=1
  e=$(mkdir -p "$1/bin" 2>&1) || { echo "refused $1: $e"; return 1; }
  t="$1/bin/.probe.$$"
  e=$( { echo '#!/bin/sh' > "$t"; } 2>&1 ) || { rm -f "$t" 2> /dev/null; echo "refused $1: $e$(full "$1")"; clean "$1"; return 1; }
  chmod 700 "$t"
  e=$("$t" 2>&1)
  r=$?
  [ -s "$t" ] || { r=28; e="No space left on device"; }
  rm -f "$t"
  [ $r = 0 ] || { echo "refused $1: programs do not run there: $e"; clean "$1"; return 1; }
  d=$1
}

# full DIR says whether the disk is full: the echo of some shells says only "I/O error".
full() {
  df -kP "$1" 2> /dev/null | while read -r a b c f g; do
    [ "$f" = 0 ] && echo " No space left on device"
  done
}

# clean DIR removes what try made.
clean() {
  [ -z "$n" ] || rmdir "$1/bin" "$1" 2> /dev/null
}

d=
if [ -n "$VOLANT_AGENT_HOME" ]; then
  try "$VOLANT_AGENT_HOME"
else
  if [ "$u" = 0 ]; then
    try /var/lib/volant-agent
  fi
  [ -n "$d" ] || { [ -n "$HOME" ] && try "$HOME/.local/share/volant-agent"; }
  for b in /var/tmp /dev/shm /tmp; do
    [ -z "$d" ] || break
    for f in "$b/volant-agent-$u-"*; do
      [ -z "$d" ] && [ -d "$f" ] && [ ! -L "$f" ] && [ -O "$f" ] && case $(ls -ld "$f") in
        drwx------*) try "$f";;
      esac
    done
    [ -z "$d" ] && {
      f="$b/volant-agent-$u-RANDOM_NAME"
      e=$(mkdir "$f" 2>&1) || echo "refused $b: $e"
      [ -O "$f" ] && { try "$f" || rmdir "$f" 2> /dev/null; }
    }
  done
fi
if [ -n "$d" ]; then
  echo "home $d"
  f=$(df -kP "$d" 2> /dev/null | while read -r a b c f g; do
    case $f in
      (*[0-9]) echo "$f";;
    esac
  done)
  [ -z "$f" ] || echo "free $f"
  a="$d/bin/volant-agent"
  x=
  if [ -n "$w" ] && [ -x "$a-$w" ]; then
    x="$a-$w"
  elif [ -x "$a" ]; then
    echo "found $("$a" version --short 2> /dev/null)"
    for f in "$a"-*; do
      echo "build ${f##*-}"
    done
  fi
  if [ -n "$x" ]; then
    echo "installed yes"
    echo VOLANT-PROBE-END
    umask "$o"
    ENROL
    exit 0
  fi
  if MAY_INSTALL && [ "$s" = Linux ] && [ -n "$w" ] && [ -n "$z" ] && [ ! -e "$a" ] && [ "${f:-$need}" -ge "$need" ]; then
    echo "installs $w"
    echo VOLANT-PROBE-END
    umask "$o"
    INSTALL
    exit
  fi
fi
echo VOLANT-PROBE-END
