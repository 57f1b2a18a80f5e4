#!/usr/bin/env bash
# release-step.sh CLONES STATE NAME [VARIABLE=value...]: runs a step for test-release.sh, and saves
# its log and result in the directory STATE. CLONE_NUMBER selects a checkout in CLONES.
set -euo pipefail
cd "$1/$CLONE_NUMBER"
state=$2 name=$3
shift 2

# run NAME [VARIABLE=value...] runs a suite, or a check with each of its seeds.
run() {
  if ! grep -q "^$1 " scripts/seeds.txt; then
    scripts/step.sh "$@"
    return
  fi
  local check seed runs code=0
  while read -r check seed runs; do
    [ "$check" != "$1" ] || scripts/step.sh "$check" "SEED=$seed" "RUNS=${runs#-}" || code=1
  done <scripts/seeds.txt
  return $code
}

echo "== $name"
verdict=passed
run "$@" >"$state/$name.log" || verdict=failed
echo "$verdict $SECONDS" >"$state/$name.result"
echo "== $name $verdict after $SECONDS s"
[ $verdict = passed ]
