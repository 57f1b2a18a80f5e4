#!/usr/bin/env bash
# tree.sh [--commit COMMIT] [PATHSPEC...]: prints the mode, hash and path of each file of the
# working tree that git does not ignore, or of each file of a commit. It stores nothing in git.
set -euo pipefail
cd "$(dirname "$0")/.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
with_scratch_index() { GIT_INDEX_FILE=$scratch/index git -c core.quotePath=false "$@"; }

if [ "${1-}" = --commit ]; then
  with_scratch_index read-tree "$2"
  shift 2
else
  git ls-files -z --cached --others --exclude-standard |
    with_scratch_index update-index -z --add --remove --info-only --stdin
fi
with_scratch_index ls-files --stage -- "$@"
