#!/usr/bin/env bash
# public.sh: the public projects of bench/public with Volant, ansible-core with pipelining, and Mitogen, each side on a new
# systemd host (root). Prints a Markdown table. bench/public/README.md describes the variables and the method.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
if [ -z "${DEPS:-}" ]; then
  export DEPS=$root/.cache/public${CORE:+-$CORE}
  "$root/bench/public/install.sh" "$DEPS" >&2
elif [ ! -x "$DEPS/venv/bin/python" ]; then
  echo "bench-public: $DEPS has no venv: run bench/public/install.sh $DEPS" >&2
  exit 2
fi
python=(env "PYTHONPATH=$root" "$DEPS/venv/bin/python" -B -P -m)
report=$("${python[@]}" bench.public.test_public 2>&1) || { echo "$report" >&2; exit 1; }
exec "${python[@]}" bench.public.main
