#!/usr/bin/env bash
# axe.sh DIR: fetches axe-core (MPL-2.0), the accessibility checker of the browser tests, from npm into DIR, once.
set -euo pipefail
dir=$1 version=4.14.1
sha256=e6b0ce02b84d892e2e33e403485e7f3d6c29e2be6df65daf44d89ba564139745
[ "$(cat "$dir/version" 2>/dev/null)" != $version ] || exit 0
command -v npm >/dev/null || "$(dirname "$0")/packages.sh" npm
if ! command -v npm >/dev/null; then
  echo "axe: npm is missing, so the accessibility test is skipped (Debian: apt-get install npm)" >&2
  exit 0
fi
echo "axe: installing axe-core $version in $dir"
download=$(mktemp -d)
trap 'rm -rf "$download"' EXIT
(cd "$download" && npm pack --silent axe-core@$version >/dev/null)
echo "$sha256  $download/axe-core-$version.tgz" | sha256sum --check --quiet
mkdir -p "$dir"
tar -xzf "$download/axe-core-$version.tgz" -C "$dir" --strip-components=1 package/axe.min.js package/LICENSE
echo $version >"$dir/version"
