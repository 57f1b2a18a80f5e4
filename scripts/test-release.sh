#!/usr/bin/env bash
# test-release.sh [STEP...]: runs the slow checks of a release, or the named ones, and prints the last result of each with its commit.
# A step that passed for the same contents of the tree is not repeated, so an interrupted or failed run continues.
set -euo pipefail
cd "$(dirname "$0")/.."
# Each step is a make target or a name for make check, with its arguments.
steps=(lint "test FULL=1" test-system simulation test-slow test-vm modules diff conformance conformance-newest collections fast-paths cores plugins
  arm dist-test image race chaos chaos-servers e2e-servers sequences undo-property plan-property madeup old-values "soak T=10m" "fuzz T=1m")
names=" ${steps[*]%% *} "
for name; do
  [[ $names == *" $name "* ]] || { echo "test-release: unknown step $name; the steps are:$names" >&2; exit 2; }
done
[ "$(id -u)" = 0 ] || { echo "test-release: needs root for systemd hosts" >&2; exit 2; }

# The steps cannot install packages, because /etc and /var/lib are read-only for them.
scripts/packages.sh all

# These would narrow a step, whose result would then stand for the whole.
unset MAKEFLAGS MFLAGS STEPS PKG TARGETS CORE CORPUS PLAYS RUNS LENGTH TASKS KINDS OUTAGE CLI VERSIONS PYTHONS ONLY VOLANT_TEST_FUZZ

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
# result STEP prints the verdict, commit and seconds of the step's last complete run.
result() { cat "$state/$1.result" 2>/dev/null || echo "not-run - -"; }

summary() {
  local format='%-18s %-8s %-15s %7s  %s\n' current=0 earlier=0 failures=0 missing=0 note
  # shellcheck disable=SC2059 # the format is a constant
  printf "\n$format" step result commit seconds note
  for name in $names; do
    read -r verdict commit seconds < <(result "$name")
    case $verdict:$commit in
    passed:"$tree") note="" current=$((current + 1)) ;;
    passed:*) note="another commit" earlier=$((earlier + 1)) ;;
    failed:*) note=$state/$name.log failures=$((failures + 1)) ;;
    *) note=$(obstacle "$name") note=${note:-not selected or interrupted} missing=$((missing + 1)) ;;
    esac
    # shellcheck disable=SC2059
    printf "$format" "$name" "${verdict/-/ }" "$commit" "$seconds" "$note"
  done
  echo "$current of ${#steps[@]} steps passed on $tree; $earlier passed on another commit, $failures failed, and $missing did not run."
}

trap 'exit 130' INT TERM
trap summary EXIT
failed=0
for step in "${steps[@]}"; do
  name=${step%% *}
  [[ $# = 0 || " $* " == *" $name "* ]] || continue
  [[ $(result "$name") != "passed $tree "* ]] || continue
  reason=$(obstacle "$name")
  if [ -n "$reason" ]; then
    echo "== $name: not run, because $reason"
    continue
  fi
  grep -q "^$name:" Makefile || step="check NAME=$step"
  echo "== make $step"
  start=$SECONDS verdict=passed
  # shellcheck disable=SC2086 # a target and its arguments
  scripts/isolate.sh make --no-print-directory $step >"$state/$name.running" 2>&1 </dev/null || { verdict=failed; failed=1; }
  [ "$(describe)" = "$tree" ] || { echo "test-release: the tree changed during the step $name" >&2; exit 1; }
  mv "$state/$name.running" "$state/$name.log"
  echo "$verdict $tree $((SECONDS - start))" >"$state/$name.result"
done
exit $failed
