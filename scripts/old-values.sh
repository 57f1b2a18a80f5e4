#!/usr/bin/env bash
# old-values.sh SEED RUNS [CORPUS]: runs recorded templates and generated projects with ansible-core 2.16 and 2.18, and with
# Volant under that core_behavior. It fails if less than 98% of the values of a set are equal. CORPUS adds the templates
# of a corpus for conformance.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
seed=$1 runs=$2 corpus=${3-}
data=e2e/cmd/volant-corpus/testdata
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# templates SERIES BASE CASES
templates() {
  scripts/isolate.sh ".cache/core-$1/bin/python" $data/record.py "$2" "$3" </dev/null >"$work/cases" 2>"$work/log" || { tail "$work/log" >&2; return 1; }
  # It exits with 1 for any difference.
  { bin/volant-corpus templating --behavior "$1" --base "$2" "$work/cases" || true; } |
    awk -v name="$1, $3" '/recorded values are equal$/ { print name ": " $0; ok = $1 > 0 && $1 * 100 >= $3 * 98 } END { exit !ok }'
}

code=0
for series in 2.16 2.18; do
  scripts/reference.sh .cache/core-$series $series
  templates $series $data/base.json $data/recorded.jsonl || code=1
  if [ -n "$corpus" ]; then
    for cases in "$corpus"/templating/*.jsonl; do
      templates $series "$corpus/templating/base_vars.json" "$cases" || code=1
    done
  fi
  VOLANT_ANSIBLE_CORE=$PWD/.cache/core-$series scripts/isolate.sh go test ./e2e/generated -run 'TestOldValues$' -count=1 -timeout 0 -v -args \
    -madeup.behavior $series -madeup.seed "$seed" -madeup.runs "$runs" -madeup.volant "$PWD/bin/volant" -madeup.answers "$PWD/.cache/madeup" || code=1
done
exit $code
