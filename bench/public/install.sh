#!/usr/bin/env bash
# install.sh DIR: installs what the projects need on the controller into DIR/venv and DIR/collections.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
scripts=$here/../../scripts
dir=${1:?usage: install.sh DIR}
[ -x "$dir/venv/bin/pip" ] || python3 -m venv "$dir/venv"
"$dir/venv/bin/pip" install -q --disable-pip-version-check "ansible-core==$("$scripts/core-release.sh")" -r "$here/requirements.txt"
mapfile -t collections < <(grep -v '^#' "$here/collections.txt")
"$scripts/collections.sh" "$dir/venv" "$dir/collections" "${collections[@]}"
