#!/bin/sh
# stream.sh puts the agent's program, which is standard input, into a directory of this
# user's own, unless it is there or programs do not run there. It prints where it is.
#
# Replaced before it runs: DIGEST.
umask 077
d="$HOME/.local/share/volant-agent/bin"
f="$d/worker-DIGEST"
if ! [ -x "$f" ] || [ -L "$f" ] || ! [ -O "$f" ]; then
  t="$d/.worker.$(uname -n).$$"
  c=$d
  while [ -n "$c" ] && [ ! -e "$c" ] && [ "$c" != "${c%/*}" ]; do
    c=${c%/*}
  done
  # shellcheck disable=SC2015 # whatever fails
  mkdir -p "$d" && echo '#!/bin/sh' > "$t" && chmod 700 "$t" && "$t" && cat > "$t" && mv -f "$t" "$f" || {
    rm -f "$t"
    while [ "${#d}" -gt "${#c}" ]; do
      rmdir "$d" 2> /dev/null
      d=${d%/*}
    done
    exit 1
  }
fi
# Hosts that share the home need the copies for their own architectures, which the ELF header names.
machine() { od -An -tx1 -j18 -N2 "$1" 2> /dev/null; }
for o in "$d"/worker-*; do
  [ "$o" = "$f" ] || [ "$(machine "$o")" != "$(machine "$f")" ] || rm -f "$o"
done
echo "$f"
