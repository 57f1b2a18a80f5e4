#!/usr/bin/env bash
# cover.sh COMMAND...: runs a command such as `make test` with instrumented tests and programs, prints the statement coverage
# of both together and writes the profile to .cache/results/cover.out.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0
dir=$(mktemp -d /tmp/volant-cover.XXXXXX)
trap 'rm -rf "$dir"' EXIT
mkdir -m 777 "$dir/tests" "$dir/programs" # tests run programs as other users, too
chmod 755 "$dir"
# Jobs, agents and workers start with an environment of their own, where Go would find no GOCOVERDIR and print a warning.
# This copy of its coverage runtime has the directory compiled in, and is silent on lab hosts, which cannot reach it.
emit=$(go env GOROOT)/src/internal/coverage/cfile/emit.go
sed -e "s,os.Getenv(\"GOCOVERDIR\"),\"$dir/programs\"," -e 's/os\.Stderr/io.Discard/' "$emit" >"$dir/emit.go"
grep -q "goCoverDir = \"$dir" "$dir/emit.go"
echo "{\"Replace\": {\"$emit\": \"$dir/emit.go\"}}" >"$dir/overlay.json"
GOFLAGS="${GOFLAGS:-} -cover -coverpkg=volant/... -overlay=$dir/overlay.json" make --no-print-directory native BIN="$dir/bin"

VOLANT_TEST_COVER=$dir VOLANT_BIN=$dir/bin "$@"

GOFLAGS="${GOFLAGS:-} -trimpath" go tool covdata textfmt -i "$dir/tests,$dir/programs" -o .cache/results/cover.out
# Lines are "volant/path/file.go:position statements count". Code that exists only for tests is left out.
echo "Statement coverage, end-to-end tests included:"
awk 'NR > 1 && $1 !~ /^volant\/(e2e|bench|cmd\/volant-lab)\/|\/([a-z]*test|test[a-z]*|sample|sandbox)\// {
  split($1, path, "/")
  top = path[3] == "server" || path[3] == "modules" ? path[2] "/" path[3] : path[2]
  all[top] += $2; all["total"] += $2
  if ($3 > 0) { hit[top] += $2; hit["total"] += $2 }
}
END { for (top in all) printf "  %-18s %5.1f%% of %d\n", top, 100 * hit[top] / all[top], all[top] }' .cache/results/cover.out |
  sort | sed '/^  total/{h;d}; $G'
