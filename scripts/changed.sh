#!/usr/bin/env bash
# changed.sh: prints the files that differ from the last tree that passed make test. Until one has,
# it compares with the last commit that the branch shares with its upstream, which CI has tested.
set -euo pipefail
cd "$(dirname "$0")/.."

base_commit() {
  git merge-base HEAD '@{upstream}' || git merge-base HEAD origin/HEAD || echo HEAD
}

if [ -f .cache/passed-tree ]; then
  passed=$(cat .cache/passed-tree)
else
  passed=$(scripts/tree.sh --commit "$(base_commit 2>/dev/null)")
fi
export LC_ALL=C
{ echo "$passed" && scripts/tree.sh; } | sort | uniq -u | cut -f 2 | sort -u
