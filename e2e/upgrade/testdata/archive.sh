#!/usr/bin/env bash
# archive.sh BIN: uses the release whose programs are in the directory BIN, and archives the data
# that it stores in a directory named after its version. It works with 0.3.0 and later releases,
# and leaves existing archives as they are.
# It needs what sandbox.sh needs, curl, git, jq, PostgreSQL, and a package index for the lock file.
# The passwords, tokens and keys in the archives protect nothing.
set -euo pipefail

# since VERSION: reports whether the release is at least that version.
since() { printf '%s\n' "$1" "$version" | sort -CV; }

if [ "$1" != --inside ]; then
  bin=$(realpath "$1")
  cd "$(dirname "$0")"
  version=$("$bin/volant" version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | sed -n 1p)
  mkdir -p "$version"

  for part in controller sqlite postgres; do
    [ -e "$version/$part.tar.gz" ] || ./sandbox.sh "$bin" ./archive.sh --inside "$version" $part
  done

  # The sandbox has no package index. A lock file has nothing about the machine that wrote it.
  if since 0.4.0 && [ ! -e "$version/lock" ]; then
    mkdir "$version/lock"
    cd "$version/lock"
    echo 'ansible-core==2.18.1' >requirements.txt
    "$bin/volant" lock
  fi
  exit
fi

version=$2
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
set -E
testdata=$PWD
out=$PWD/$version
postgres=(/usr/lib/postgresql/*/bin)
PATH=$PATH:${postgres[0]}
url=http://127.0.0.1:8440

await() {
  for _ in $(seq 600); do
    if "$@" >/dev/null 2>&1; then return; fi
    sleep 0.2
  done
  echo "timed out: $*" >&2
  "$@" || tail -n 20 ./*.log >&2
  return 1
}

# pack NAME FILE...: keeps modes and exact times, and leaves out programs, caches and sample hooks.
pack() {
  tar --format=pax --pax-option=delete=atime,delete=ctime --sort=name --owner=0 --group=0 \
    --numeric-owner --warning=no-file-ignored \
    --exclude='volant-agent/bin' --exclude='volant-agent/cache' \
    --exclude=.cache --exclude=.ansible --exclude='lab/run/*' --exclude='*.sample' \
    -cf - "${@:2}" | gzip -9n >"$out/$1.tar.gz"
}

# start_hosts: starts the hosts h1 and h2, which keep their files in files/.
start_hosts() {
  volant-lab process up --hosts 2 --dir "$PWD/lab" >lab.log 2>&1
  mkdir -p files/h1 files/h2
}

stop_hosts() { volant-lab down --keep --dir "$PWD/lab" >lab.log 2>&1; }

# settings: prints the start of an ansible.cfg.
settings() {
  cat <<Y
[defaults]
gathering = explicit
interpreter_python = auto_silent
[volant]
undo_tracked = $PWD/files
Y
}

. "$testdata/archive-controller.sh"
. "$testdata/archive-server.sh"

mkdir "/srv/$3"
cd "/srv/$3"
"archive_$3"
