#!/usr/bin/env bash
# tool.sh NAME: prints the path of nfpm or cyclonedx-gomod. Each is built once, under .cache, and is not a dependency of Volant.
set -euo pipefail
cd "$(dirname "$0")/../.."
declare -A packages=(
  [nfpm]=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
  [cyclonedx-gomod]=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
)
package=${packages[$1]} tools=$PWD/.cache/tools
tool=$tools/$1-${package#*@}
if ! [ -x "$tool" ]; then
  mkdir -p "$tools"
  dir=$(mktemp -d "$tools/new.XXXXXX")
  trap 'rm -rf "$dir"' EXIT
  env -u GOOS -u GOARCH CGO_ENABLED=0 GOFLAGS=-mod=mod GOBIN="$dir" go install -trimpath "$package" >&2 ||
    { echo "volant: cannot build $package; check access to the Go module proxy" >&2; exit 1; }
  mv "$dir/$1" "$tool"
fi
echo "$tool"
