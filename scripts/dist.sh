#!/usr/bin/env bash
# dist.sh VERSION ARCH...: what users install, in dist/, with its checksums. Two builds of one commit with one Go give the same bytes, unless signed.
# bin/volant and the agents in cmd/volant/agents are there (make build).
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1
shift
rm -rf dist/programs dist/volant[-_]* dist/SHA256SUMS
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git show -s --format=%ct HEAD 2> /dev/null || stat -c %Y go.mod)}
export SOURCE_DATE_EPOCH
for arch; do
  for system in linux darwin; do
    CGO_ENABLED=0 GOOS=$system GOARCH=$arch go build -trimpath -buildvcs=false -tags release \
      -ldflags "-s -w -X volant/wire.Build=$version -X main.version=$version" -o "dist/programs/volant-$arch" ./cmd/volant
    SYSTEM=$system HELPER=bin/volant scripts/dist/pack.sh "dist/programs/volant-$arch" "$arch" "$version" dist
  done
  python3 scripts/dist/check_macos.py dist "$arch" "$@"
done
rm -rf dist/programs
cd dist
sha256sum volant[-_]* > SHA256SUMS
ls -l volant[-_]* SHA256SUMS
