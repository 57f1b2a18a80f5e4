#!/usr/bin/env bash
# conda.sh DIR PACKAGE=VERSION...: installs programs from conda-forge into DIR/bin, once.
set -euo pipefail
dir=$1
shift
[ "$(cat "$dir/contents" 2>/dev/null)" != "$*" ] || exit 0
if ! command -v micromamba >/dev/null; then
  echo "conda: install micromamba, which is needed to get $* from conda-forge" >&2
  exit 1
fi
echo "conda: installing $* in $dir"
micromamba create -q -y -p "$dir" --override-channels -c conda-forge "$@" >/dev/null
echo "$*" >"$dir/contents"
