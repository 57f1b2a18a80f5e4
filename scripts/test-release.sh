#!/usr/bin/env bash
# test-release.sh [STEP...]: runs the gate of a release, or the named steps, on the commit HEAD. It
# prints the result and the time of each. The gate draws no new seeds: scripts/seeds.txt has all.
# A step that has passed with the same files is not repeated, so an interrupted run continues.
set -euo pipefail
cd "$(dirname "$0")/.."
# ansible-core needs an hour for the other files of e2e/diff, which make explore runs.
compared='archive|become|controller|dnf|edit|facts|file|http|misc|plays|read|reboot|run|system|template'
# The longest come first, so that no step runs alone at the end.
suites=(test-slow "diff ONLY=^($compared)" dist-test e2e-servers conformance omitted cores plugins arm vet
  debian-testing "package-versions PROFILES=redhat" tools clouds connections image-test helm fleet-churn soak)
mapfile -t seeded < <(awk '/^[a-z]/ { print $1 }' scripts/seeds.txt | sort -u)
# These steps run alone, after the others. test-system runs twelve tests at a time, which time out
# with a third of the processors, and latency measures time.
alone=(test-system latency)
steps=("${suites[@]}" "${seeded[@]}" "${alone[@]}")
names=" ${steps[*]%% *} "
for name; do
  [[ $names == *" $name "* ]] || { echo "test-release: unknown step $name; the steps are:$names" >&2; exit 2; }
done
[ "$(id -u)" = 0 ] || { echo "test-release: needs root for systemd hosts" >&2; exit 2; }
[ -z "$(git status --porcelain)" ] || { echo "test-release: tests the commit HEAD, so commit your changes first" >&2; exit 2; }

cache=$PWD/.cache
clones=$cache/release/clones
state=$cache/release/$(git rev-parse 'HEAD^{tree}')
mkdir -p "$state"

# prepare_clone NUMBER [TARGET] checks out HEAD for one of the steps that run at a time. They cannot
# share a checkout, because each builds its programs in bin.
prepare_clone() {
  local clone=$clones/$1 name
  git init --quiet "$clone"
  git -C "$clone" fetch --quiet --force --tags "$PWD" HEAD
  git -C "$clone" checkout --quiet --force --detach "$(git rev-parse HEAD)"
  git -C "$clone" clean --quiet --force -d
  # These hold the public roles, the answers of ansible-core and the previous release.
  for name in roles diff madeup releases; do
    mkdir -p "$cache/$name" "$clone/.cache"
    ln -sfn "$cache/$name" "$clone/.cache/$name"
  done
  make --no-print-directory -C "$clone" system-needs "${@:2}"
}

# run_steps COUNT STEP... runs that many steps at a time.
run_steps() {
  printf '%s\n' "${@:2}" | xargs --no-run-if-empty --max-procs="$1" --process-slot-var=CLONE_NUMBER -L 1 scripts/release-step.sh "$clones" "$state"
}

# result STEP prints the verdict and the seconds of the step's last complete run.
result() { cat "$state/$1.result" 2>/dev/null || echo "not-run 0"; }

summary() {
  local name verdict seconds passed=0
  printf '\n%-18s %-8s %7s\n' step result seconds
  for name in $names; do
    read -r verdict seconds < <(result "$name")
    printf '%-18s %-8s %7s\n' "$name" "${verdict/-/ }" "$seconds"
    [ "$verdict" != passed ] || passed=$((passed + 1))
  done
  echo "$passed of ${#steps[@]} steps have passed. This run took $((SECONDS / 60)) minutes. The logs are in $state."
}

together=() last=()
for step in "${steps[@]}"; do
  name=${step%% *}
  [[ $# = 0 || " $* " == *" $name "* ]] || continue
  [[ $(result "$name") != passed* ]] || continue
  if [[ " ${alone[*]} " == *" $name "* ]]; then
    last+=("$step")
  else
    together+=("$step")
  fi
done

trap 'exit 130' INT TERM
trap 'summary | tee "$state/summary"' EXIT
# The steps cannot install packages, because /etc and /var/lib are read-only for them.
scripts/packages.sh all
(
  prepare_clone 1
  prepare_clone 2
) &
# One build fills Go's cache, so that the first steps do not all compile the same packages.
prepare_clone 0 native
wait $!

failed=0
# Many tests wait for timers, so two steps would leave one of two processors idle.
run_steps 3 "${together[@]}" || failed=1
run_steps 1 "${last[@]}" || failed=1
exit $failed
