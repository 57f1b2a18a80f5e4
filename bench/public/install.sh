#!/usr/bin/env bash
# [CORE=2.16] install.sh DIR: installs what the projects need on the controller into DIR/venv and DIR/collections.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
scripts=$here/../../scripts
dir=${1:?usage: install.sh DIR}
case ${CORE:-} in
'') release=$("$scripts/core-release.sh") ;;
2.16) release=2.16.20 && export COMMUNITY_VERSION=11.6.0 ;; # the collections of May 2025
*) echo "bench-public: CORE takes 2.16, not \"$CORE\"" >&2 && exit 2 ;;
esac
[ -x "$dir/venv/bin/pip" ] || python3 -m venv "$dir/venv"
"$dir/venv/bin/pip" install -q --disable-pip-version-check "ansible-core==$release" -r "$here/requirements.txt"
mapfile -t collections < <(grep -v '^#' "$here/collections.txt")
"$scripts/collections.sh" "$dir/venv" "$dir/collections" "${collections[@]}"
