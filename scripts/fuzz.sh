#!/usr/bin/env bash
# fuzz.sh TIME: runs every fuzz target of the tree for TIME each. A failure does not
# keep the others from running.
set -euo pipefail
time=${1:-30s}
failed=()
log=$(mktemp)
trap 'rm -f "$log"' EXIT

# fuzz DIR TARGET
fuzz() {
  # What goroutines do differs from one try to the next: making inputs small by trying would take a minute each.
  go test "$1" -run '^$' -fuzz "^$2\$" -fuzztime "$time" -fuzzminimizetime 10x </dev/null | tee "$log"
}

# Go 1.26 sometimes reports the end of -fuzztime as a failure without an input. The target then runs once more.
only_time_ended() {
  grep -qx '    context deadline exceeded' "$log" && ! grep -q 'Failing input' "$log"
}

while IFS=': ' read -r file _ target; do
  dir=$(dirname "$file")
  echo "== $dir $target"
  fuzz "$dir" "$target" || { only_time_ended && fuzz "$dir" "$target"; } || failed+=("$dir:$target")
done < <(grep -roE '^func Fuzz[A-Za-z0-9_]*' --include='*_test.go' .)
if [ ${#failed[@]} -gt 0 ]; then
  echo "fuzz: failed: ${failed[*]}" >&2
  exit 1
fi
