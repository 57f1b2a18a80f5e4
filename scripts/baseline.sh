#!/usr/bin/env bash
# baseline.sh COMMIT: prints a git tree that has the files of an old commit at today's paths.
# The linters check what differs from it. A file that was both moved and much changed would
# otherwise count as new.
set -euo pipefail
cd "$(dirname "$0")/.."
grouping=e2f00812e # the commit that grouped the packages
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
git diff-tree -r --name-status --find-renames -l0 --diff-filter=R $grouping^ $grouping >"$work/moves"
export GIT_INDEX_FILE=$work/index
git ls-tree -r "$1" |
  awk -F '\t' 'NR == FNR { moved[$2] = $3; next } { print $1 "\t" ($2 in moved ? moved[$2] : $2) }' "$work/moves" - |
  git update-index --index-info
git write-tree
