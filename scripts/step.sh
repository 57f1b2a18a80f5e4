#!/usr/bin/env bash
# step.sh NAME [VARIABLE=value...]: runs a step of make test-release or make explore, which is a
# make target or a name for make check. It fails if a test was flaky.
set -euo pipefail
cd "$(dirname "$0")/.."
# These would narrow the step, whose result would then stand for the whole.
unset MAKEFLAGS MFLAGS STEPS FULL OMIT PKG TARGETS CORE CORPUS SEED RUNS LENGTH TASKS KINDS HOSTS OUTAGE CLI VERSIONS PYTHONS ONLY VOLANT_TEST_FUZZ
# The programs of another checkout must not stand for those of this one.
unset VOLANT_BIN

# shellcheck source=scripts/cpu-group.sh
source scripts/cpu-group.sh

# fail_if_flaky copies its input line by line. Debian's awk reads whole blocks, so with it the log
# of a step stays empty for an hour.
fail_if_flaky() {
  local line code=0
  while IFS= read -r line || [ -n "$line" ]; do
    printf '%s\n' "$line"
    [[ $line != "flaky: "* ]] || code=1
  done
  return $code
}

command=("$@")
grep -q "^$1:" Makefile || command=(check "NAME=$1" "${@:2}")
echo "== make ${command[*]}"
scripts/isolate.sh make --no-print-directory "${command[@]}" 2>&1 </dev/null | fail_if_flaky
