#!/usr/bin/env bash
# fuzz.sh TIME: runs every fuzz target of the tree for TIME each, and has ansible-core and ours render
# made-up templates for as long, from another seed each time. A failure does not keep the others from running.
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
[ -n "${VOLANT_ANSIBLE_CORE-}" ] || export VOLANT_ANSIBLE_CORE=$PWD/.cache/reference
seed=${SEED:-$(date +%s)}
echo "== templates against ansible-core, seed $seed"
go test ./controller/lang/template/difftest -run TestGenerated -count=1 -timeout 0 -args -difftest.time "$time" -difftest.seed "$seed" ||
  failed+=(templates)

echo "== arguments and modules against ansible-core, seed $seed"
go test ./internal/argspec -run TestReference -count=1 -random.seed="$seed" || failed+=(arguments)
VOLANT_TEST_FUZZ=60 go test ./hostagent/modules -run TestFuzz -count=1 -timeout 30m -random.seed="$seed" || failed+=(modules)
if [ ${#failed[@]} -gt 0 ]; then
  echo "fuzz: failed: ${failed[*]}" >&2
  exit 1
fi
