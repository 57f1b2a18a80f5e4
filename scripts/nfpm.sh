#!/usr/bin/env bash
# nfpm.sh: prints the path of nfpm, which makes packages. It is built once, under .cache, and is no dependency of ours.
set -euo pipefail
cd "$(dirname "$0")/.."
want=v2.48.0 tools=$PWD/.cache/tools
if ! [ -x "$tools/nfpm-$want" ]; then
  mkdir -p "$tools"
  dir=$(mktemp -d "$tools/new.XXXXXX")
  trap 'rm -rf "$dir"' EXIT
  env -u GOOS -u GOARCH GOFLAGS=-mod=mod GOBIN="$dir" go install "github.com/goreleaser/nfpm/v2/cmd/nfpm@$want" >&2 ||
    { echo "volant: cannot build nfpm $want; check access to the Go module proxy" >&2; exit 1; }
  mv "$dir/nfpm" "$tools/nfpm-$want"
fi
echo "$tools/nfpm-$want"
