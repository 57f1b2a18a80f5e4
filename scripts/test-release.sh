#!/usr/bin/env bash
# test-release.sh [STEP...]: runs the slow checks of a release, or the named ones, and prints one table of all of them.
# A step that passed for the same contents of the tree is not repeated, so an interrupted or failed run continues.
set -euo pipefail
cd "$(dirname "$0")/.."
# Each step is a make target or a name for make check, with its arguments.
steps=(lint "test FULL=1" test-system test-slow test-vm modules diff conformance conformance-newest collections fast-paths cores plugins arm dist-test race
  chaos chaos-servers e2e-servers sequences undo-property madeup old-values "soak T=10m" "fuzz T=1m")
names=" ${steps[*]%% *} "
for name; do
  [[ $names == *" $name "* ]] || { echo "test-release: unknown step $name; the steps are:$names" >&2; exit 2; }
done
[ "$(id -u)" = 0 ] || { echo "test-release: needs root for systemd hosts" >&2; exit 2; }

# These would narrow a step, whose result would then stand for the whole.
unset MAKEFLAGS MFLAGS STEPS PKG TARGETS CORE CORPUS PLAYS RUNS LENGTH VERSIONS PYTHONS ONLY VOLANT_TEST_FUZZ

digest() { { git rev-parse HEAD; git diff HEAD; git ls-files -z --others --exclude-standard | xargs -0 -r sha256sum; } | sha256sum | cut -c 1-12; }
tree=$(digest)
state=.cache/release/$tree
mkdir -p "$state"
result() { cat "$state/$1.result" 2>/dev/null || echo "not-run -"; }

failed=0
trap 'exit 130' INT TERM
summary() {
  printf '\n%-14s %-8s %9s  %s\n' step result seconds log
  for name in $names; do
    read -r verdict seconds < <(result "$name")
    printf '%-14s %-8s %9s  %s\n' "$name" "${verdict/-/ }" "$seconds" "$([ ! -f "$state/$name.log" ] || echo "$state/$name.log")"
  done
}
trap summary EXIT
for step in "${steps[@]}"; do
  name=${step%% *}
  [[ $# = 0 || " $* " == *" $name "* ]] || continue
  [[ $(result "$name") != passed* ]] || continue
  if [[ $name = collections && -z ${COLLECTIONS-} ]]; then
    echo "== collections: not run, because COLLECTIONS names no checkouts"
    continue
  fi
  grep -q "^$name:" Makefile || step="check NAME=$step"
  echo "== make $step"
  start=$SECONDS verdict=passed
  # shellcheck disable=SC2086 # a target and its arguments
  scripts/isolate.sh make --no-print-directory $step >"$state/$name.log" 2>&1 </dev/null || { verdict=failed; failed=1; }
  [ "$(digest)" = "$tree" ] || { echo "test-release: the tree changed during the step $name" >&2; exit 1; }
  echo "$verdict $((SECONDS - start))" >"$state/$name.result"
done
exit $failed
