#!/usr/bin/env bash
# collections.sh REFERENCE DIR [NAMESPACE/NAME...]: extracts collections from the community package into DIR, once.
# The default is those that tests use.
set -euo pipefail
reference=$1 dir=$2 version=12.3.0
shift 2
collections=${*:-ansible/posix ansible/utils community/general containers/podman}
[ "$(cat "$dir/contents" 2>/dev/null)" != "$version $collections" ] || exit 0
echo "collections: installing $collections of ansible $version in $dir"
download=$(mktemp -d)
trap 'rm -rf "$download"' EXIT
"$reference/bin/pip" download -q --disable-pip-version-check --no-deps -d "$download" "ansible==$version"
# shellcheck disable=SC2086 # a list of words
"$reference/bin/python" - "$download"/*.whl "$dir" $collections <<'PY'
import sys, zipfile
wheel = zipfile.ZipFile(sys.argv[1])
prefixes = tuple(f"ansible_collections/{name}/" for name in sys.argv[3:])
wheel.extractall(sys.argv[2], [name for name in wheel.namelist() if name.startswith(prefixes)])
PY
echo "$version $collections" >"$dir/contents"
