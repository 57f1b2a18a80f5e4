#!/usr/bin/env bash
# test-release.sh [STEP...]: runs the slow checks of a release, or the named ones, and prints the last result of each with its commit.
# A step that passed is not repeated until one of its inputs changes, so an interrupted or failed
# run continues. A step with a flaky test does not pass.
set -euo pipefail
cd "$(dirname "$0")/.."
# Each step is a make target or a name for make check, with its arguments.
steps=(lint "test FULL=1" test-system simulation test-slow test-vm journeys package-versions modules diff conformance conformance-newest collections
  fast-paths cores plugins arm dist-test image race chaos chaos-servers e2e-servers sequences fleet-truth fleet-churn undo-property undo-truth
  plan-property compare-truth check-truth madeup old-values latency "soak T=10m" "fuzz T=1m")
seeded=" simulation modules fast-paths chaos chaos-servers sequences fleet-truth undo-property undo-truth plan-property compare-truth check-truth madeup old-values fuzz "
names=" ${steps[*]%% *} "
for name; do
  [[ $names == *" $name "* ]] || { echo "test-release: unknown step $name; the steps are:$names" >&2; exit 2; }
done
[ "$(id -u)" = 0 ] || { echo "test-release: needs root for systemd hosts" >&2; exit 2; }

# The steps cannot install packages, because /etc and /var/lib are read-only for them.
scripts/packages.sh all

# These would narrow a step, whose result would then stand for the whole.
unset MAKEFLAGS MFLAGS STEPS PKG TARGETS CORE CORPUS PLAYS RUNS LENGTH TASKS KINDS OUTAGE CLI VERSIONS PYTHONS ONLY VOLANT_TEST_FUZZ
# The programs of another checkout must not stand for those of this one.
unset VOLANT_BIN

# describe prints the commit, and a digest of the uncommitted changes if there are any.
describe() {
  printf %s "$(git rev-parse --short=8 HEAD)"
  [ -n "$(git status --porcelain)" ] || return 0
  printf +%.6s "$({ git diff HEAD; git ls-files -z --others --exclude-standard | xargs -0 -r sha256sum; } | sha256sum)"
}

# obstacle STEP prints why the step cannot run here.
obstacle() {
  if [[ $1 = collections && -z ${COLLECTIONS-} ]]; then
    echo "COLLECTIONS names no checkouts"
  fi
}

tree=$(describe)
state=.cache/release
mkdir -p $state
# result STEP prints the verdict, commit, seconds, seed and inputs of the step's last complete run.
result() { cat "$state/$1.result" 2>/dev/null || echo "not-run - - - -"; }

# has_passed STEP succeeds if the step passed with the inputs that it has now.
has_passed() { [[ $(result "$1") == "passed "*" $(scripts/release-inputs.sh "$1")" ]]; }

# next_seed STEP prints a new seed. A step keeps the seed that it failed with until it passes,
# because another one could hide the failure.
next_seed() {
  local verdict seed
  read -r verdict _ _ seed _ < <(result "$1")
  if [[ $verdict != passed && $seed == [0-9]* ]]; then
    echo "$seed"
  else
    echo "${SEED:-$((RANDOM * 32768 + RANDOM + 1))}"
  fi
}

summary() {
  local format='%-18s %-8s %-15s %7s %11s  %s\n' passed=0 outdated=0 failures=0 missing=0 note
  # shellcheck disable=SC2059 # the format is a constant
  printf "\n$format" step result commit seconds seed note
  for name in $names; do
    read -r verdict commit seconds seed _ < <(result "$name")
    if [ "$verdict" = passed ] && ! has_passed "$name"; then
      verdict=outdated
    fi
    case $verdict in
    passed) note="" passed=$((passed + 1)) ;;
    outdated) note="its inputs have changed" outdated=$((outdated + 1)) ;;
    failed | flaky) note=$state/$name.log failures=$((failures + 1)) ;;
    *) note=$(obstacle "$name") note=${note:-not selected or interrupted} missing=$((missing + 1)) ;;
    esac
    # shellcheck disable=SC2059
    printf "$format" "$name" "${verdict/-/ }" "$commit" "$seconds" "$seed" "$note"
  done
  echo "$passed of ${#steps[@]} steps have passed for $tree; $outdated are outdated, $failures failed or were flaky, and $missing did not run."
}

trap 'exit 130' INT TERM
trap summary EXIT
failed=0
for step in "${steps[@]}"; do
  name=${step%% *}
  [[ $# = 0 || " $* " == *" $name "* ]] || continue
  ! has_passed "$name" || continue
  reason=$(obstacle "$name")
  if [ -n "$reason" ]; then
    echo "== $name: not run, because $reason"
    continue
  fi

  grep -q "^$name:" Makefile || step="check NAME=$step"
  seed=-
  if [[ $seeded == *" $name "* ]]; then
    seed=$(next_seed "$name")
    step+=" SEED=$seed"
  fi
  inputs=$(scripts/release-inputs.sh "$name")

  echo "== make $step"
  start=$SECONDS verdict=passed
  # shellcheck disable=SC2086 # a target and its arguments
  if ! scripts/isolate.sh make --no-print-directory $step >"$state/$name.running" 2>&1 </dev/null; then
    verdict=failed
  elif grep -a '^flaky: ' "$state/$name.running"; then
    verdict=flaky
  fi
  [ $verdict = passed ] || failed=1

  [ "$(describe)" = "$tree" ] || { echo "test-release: the tree changed during the step $name" >&2; exit 1; }
  mv "$state/$name.running" "$state/$name.log"
  echo "$verdict $tree $((SECONDS - start)) $seed $inputs" >"$state/$name.result"
done
exit $failed
