#!/usr/bin/env bash
# core-release.sh [SERIES]: prints the release of ansible-core that controller/project/compat names
# for a series such as 2.22, or for "latest".
# The default is 2.19, the default behavior.
set -euo pipefail
mapfile -t releases < <(grep '^var releases' "$(dirname "$0")/../controller/project/compat/compat.go" | grep -oE '[0-9]+\.[0-9]+\.[0-9]+')
[ "${1-}" != latest ] || set -- "${releases[-1]%.*}"
for release in "${releases[@]}"; do
  [ "${release%.*}" != "${1:-2.19}" ] || { echo "$release"; exit; }
done
echo "volant: ansible-core $1 is not supported; choose one of: ${releases[*]%.*}" >&2
exit 2
