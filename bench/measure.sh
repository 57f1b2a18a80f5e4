#!/usr/bin/env bash
# measure.sh PACKAGE TEST FLAG...: runs a test that measures something. The lines of the test runner are left out, so that
# the last line is the test's result.
set -euo pipefail
cd "$(dirname "$0")/.."
VOLANT_BIN=${VOLANT_BIN:-$PWD/bin} ${GO:-go} test -vet=off "$1" -run "$2" -count=1 -timeout 0 -v -args "${@:3}" |
  grep --line-buffered -v -E '^(=== |PASS$|FAIL|ok\s)|^ *--- '
