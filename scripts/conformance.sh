#!/usr/bin/env bash
# conformance.sh [CORPUS] [ARGUMENT...]: checks that Volant behaves like ansible-core.
# With CORPUS, runs the recorded playbook and template cases in that directory. With an empty CORPUS, runs
# ansible-core's own integration targets, which are fetched from PyPI into .cache once. The arguments go to
# conformance.py: names of targets, --doc FILE, or first --fast for the quick targets that need no root.
set -euo pipefail
cd "$(dirname "$0")/.."
corpus=${1-}
[ $# -eq 0 ] || shift
shims=.cache/conformance/shims
mkdir -p "$shims"
shims=$(cd "$shims" && pwd)
bin/volant shims "$shims" >/dev/null

if [ -n "$corpus" ]; then
  code=0
  python3 "$corpus/run_playbooks.py" --bin "$shims" || code=1
  for cases in "$corpus"/templating/*.jsonl; do
    [ -e "$cases" ] || continue
    bin/volant-corpus templating --base "$corpus/templating/base_vars.json" "$cases" || code=1
  done
  exit $code
fi

version=2.19.12
cache=.cache/conformance
suite=$cache/ansible_core-$version
if [ ! -d "$suite" ]; then
  # Unpacked aside, so that an interrupted run leaves no partial suite.
  download=$(mktemp -d "$cache/download.XXXXXX")
  if ! .cache/reference/bin/pip download -q --disable-pip-version-check --no-deps --no-binary ansible-core -d "$download" "ansible-core==$version"; then
    rm -rf "$download"
    echo "conformance: cannot fetch the source of ansible-core $version from PyPI" >&2
    exit 1
  fi
  tar -xzf "$download/ansible_core-$version.tar.gz" -C "$download"
  mv "$download/ansible_core-$version" "$suite"
  rm -rf "$download"
fi
python3 -B scripts/test_conformance_results.py -q
if [ "${1-}" = --fast ]; then
  exec python3 scripts/conformance.py --suite "$suite" --reference .cache/reference --cache "$cache" --bin "$shims" "$@"
fi
# A Python of the system's where there is one: other users of the targets must be able to run it.
venv=$cache/venv
if ! "$venv/bin/python" -c 'import ansible, passlib, pexpect' 2>/dev/null; then
  python=python3
  if /usr/bin/python3 -c 'import sys, ensurepip; raise SystemExit(sys.version_info < (3, 11))' 2>/dev/null; then python=/usr/bin/python3; fi
  rm -rf "$venv"
  "$python" -m venv "$venv"
  "$venv/bin/pip" install -q --disable-pip-version-check "ansible-core==$version" 'cryptography<51' passlib bcrypt pexpect==4.8.0
fi
# What targets install with pip. Their systems have no network.
"$venv/bin/pip" download -q --disable-pip-version-check -d "$cache/wheels" passlib==1.7.4 pexpect==4.9.0 tomli tomli-w
exec python3 scripts/conformance.py --suite "$suite" --reference "$venv" --cache "$cache" --lab bin/volant-lab --bin "$shims" "$@"
