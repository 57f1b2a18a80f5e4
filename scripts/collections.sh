#!/usr/bin/env bash
# collections.sh REFERENCE DIR [NAMESPACE/NAME...]: extracts collections from the community package into DIR, once.
# The default is those that tests use, with the libraries of their filters in DIR/python. COMMUNITY_VERSION selects another release.
set -euo pipefail
reference=$1 dir=$2 version=${COMMUNITY_VERSION:-12.3.0}
shift 2
collections=${*:-ansible/posix ansible/utils community/crypto community/general containers/podman}
libraries=
[ $# -gt 0 ] || libraries=" netaddr==1.3.0 jmespath==1.1.0"
[ "$(cat "$dir/contents" 2>/dev/null)" != "$version $collections$libraries" ] || exit 0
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
# shellcheck disable=SC2086 # a list of words
[ -z "$libraries" ] || "$reference/bin/pip" install -q --disable-pip-version-check --upgrade --target "$dir/python" $libraries
echo "$version $collections$libraries" >"$dir/contents"
