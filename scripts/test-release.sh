#!/usr/bin/env bash
# test-release.sh [STEP...]: runs the gate of a release, or the named steps, and prints the result
# and the time of each. The gate draws no new seeds: scripts/seeds.txt has all of them.
# A step that has passed with the same files is not repeated, so an interrupted run continues.
set -euo pipefail
cd "$(dirname "$0")/.."
suites=(lint vet "test FULL=1" test-system test-slow journeys package-versions modules diff conformance conformance-newest collections
  cores plugins arm test-vm dist-test image e2e-servers fleet-churn latency soak)
mapfile -t seeded < <(awk '/^[a-z]/ { print $1 }' scripts/seeds.txt | sort -u)
steps=("${suites[@]}" "${seeded[@]}")
names=" ${steps[*]%% *} "
for name; do
  [[ $names == *" $name "* ]] || { echo "test-release: unknown step $name; the steps are:$names" >&2; exit 2; }
done
[ "$(id -u)" = 0 ] || { echo "test-release: needs root for systemd hosts" >&2; exit 2; }

# The steps cannot install packages, because /etc and /var/lib are read-only for them.
scripts/packages.sh all

digest() { scripts/tree.sh | git hash-object --stdin; }
tree=$(digest)
state=.cache/release/$tree
mkdir -p "$state"

# result STEP prints the verdict and the seconds of the step's last complete run.
result() { cat "$state/$1.result" 2>/dev/null || echo "not-run 0"; }

# run NAME [VARIABLE=value...] runs a suite, or a check with each of its seeds.
run() {
  if [[ " ${seeded[*]} " != *" $1 "* ]]; then
    scripts/step.sh "$@"
    return
  fi
  local name seed runs code=0
  while read -r name seed runs; do
    [ "$name" != "$1" ] || scripts/step.sh "$name" "SEED=$seed" "RUNS=${runs#-}" || code=1
  done <scripts/seeds.txt
  return $code
}

summary() {
  local name verdict seconds passed=0 total=0
  printf '\n%-18s %-8s %7s\n' step result seconds
  for name in $names; do
    read -r verdict seconds < <(result "$name")
    printf '%-18s %-8s %7s\n' "$name" "${verdict/-/ }" "$seconds"
    [ "$verdict" != passed ] || passed=$((passed + 1))
    total=$((total + seconds))
  done
  echo "$passed of ${#steps[@]} steps have passed, and all took $((total / 60)) minutes. The logs are in $state."
}

trap 'exit 130' INT TERM
trap 'summary | tee "$state/summary"' EXIT
failed=0
for step in "${steps[@]}"; do
  name=${step%% *}
  [[ $# = 0 || " $* " == *" $name "* ]] || continue
  [[ $(result "$name") != passed* ]] || continue
  if [[ $name = collections && -z ${COLLECTIONS-} ]]; then
    echo "== $name: not run, because COLLECTIONS names no checkouts"
    continue
  fi

  echo "== $name"
  start=$SECONDS verdict=passed
  # shellcheck disable=SC2086 # a name and its variables
  run $step >"$state/$name.log" || verdict=failed failed=1
  [ "$(digest)" = "$tree" ] || { echo "test-release: the files changed during the step $name" >&2; exit 1; }
  echo "$verdict $((SECONDS - start))" >"$state/$name.result"
done
exit $failed
