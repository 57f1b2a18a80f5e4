#!/usr/bin/env bash
# explore.sh [STEP...]: searches for defects with new seeds, or with SEED, and appends each seed
# that fails to scripts/seeds.txt. make test-release then repeats it.
set -euo pipefail
cd "$(dirname "$0")/.."
mapfile -t seeded < <(awk '/^[a-z]/ { print $1 }' scripts/seeds.txt | sort -u)
# These have no seed. Go saves an input that fails a fuzz target in testdata, where it is a test.
unseeded=("fuzz T=${T:-1m}" "soak T=${T:-10m}" race)
# These run every combination, of which the gate has a selection.
unseeded+=(diff journeys modules conformance-newest)
# The emulated machine needs the processors for itself, and the collections need checkouts.
unseeded+=("test-vm FULL=1" collections)
steps=("${seeded[@]}" "${unseeded[@]}")
names=" ${steps[*]%% *} "
for name; do
  [[ $names == *" $name "* ]] || { echo "explore: unknown step $name; the steps are:$names" >&2; exit 2; }
done
[ "$(id -u)" = 0 ] || { echo "explore: needs root for systemd hosts" >&2; exit 2; }

# The steps cannot install packages, because /etc and /var/lib are read-only for them.
scripts/packages.sh all
logs=.cache/explore
mkdir -p $logs

# failed_seeds NAME FIRST prints lines for scripts/seeds.txt. Most checks have a subtest for each
# seed. The others are repeated whole. A failure before any test, such as a download, has no seed.
failed_seeds() {
  local seeds seed
  grep -aq -- '--- FAIL: \|violations$' "$logs/$1.log" || return 0
  seeds=$(sed -nE 's,^ *--- FAIL: \w+/(seed_)?([0-9]+)([ _/].*)?$,\2,p' "$logs/$1.log" | sort -un)
  [ -n "$seeds" ] || printf '%-14s %-11s -\n' "$1" "$2"
  for seed in $seeds; do
    printf '%-14s %-11s 1\n' "$1" "$seed"
  done
}

failed=0
for step in "${steps[@]}"; do
  name=${step%% *}
  [[ $# = 0 || " $* " == *" $name "* ]] || continue
  if [[ $name = collections && -z ${COLLECTIONS-} ]]; then
    echo "$name: not run, because COLLECTIONS names no checkouts"
    continue
  fi
  seed=
  if [[ " ${seeded[*]} " == *" $name "* ]]; then
    seed=${SEED:-$((RANDOM * 32768 + RANDOM + 1))}
    step+=" SEED=$seed"
  fi

  start=$SECONDS verdict=passed
  # shellcheck disable=SC2086 # a name and its variables
  scripts/step.sh $step >"$logs/$name.log" || verdict=failed failed=1
  echo "$step: $verdict after $((SECONDS - start)) s; the log is $logs/$name.log"
  if [ $verdict = failed ] && [ -n "$seed" ]; then
    failed_seeds "$name" "$seed" | tee -a scripts/seeds.txt | sed 's,^,added to scripts/seeds.txt: ,'
  fi
done
exit $failed
