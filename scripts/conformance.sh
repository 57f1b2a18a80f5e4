#!/usr/bin/env bash
# conformance.sh [CORPUS] [ARGUMENT...]: checks that Volant behaves like ansible-core.
# With CORPUS, runs the recorded playbook and template cases in that directory. With an empty CORPUS, runs
# ansible-core's own integration targets, which are fetched from PyPI into .cache once. The variable CORE selects the
# version, 2.19 by default. The arguments go to conformance.py; --fast, for the quick targets that need no root, must be first.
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

version=$(scripts/core-release.sh "${CORE-}")
series=${version%.*}
cache=.cache/conformance/$series
suite=$cache/ansible_core-$version
mkdir -p "$cache"
if [ "${1-}" != --fast ]; then
  venv=$cache/venv
  scripts/reference.sh "$venv" "$series" 'paramiko<4' pexpect==4.8.0
elif [ "$version" = "$(scripts/core-release.sh)" ]; then
  venv=.cache/reference
  scripts/reference.sh $venv
else
  venv=.cache/newest
  scripts/reference.sh $venv "$series"
  set -- "$@" --newest
fi
if [ ! -d "$suite" ]; then
  # Unpacked aside, so that an interrupted run leaves no partial suite.
  download=$(mktemp -d "$cache/download.XXXXXX")
  if ! "$venv/bin/pip" download -q --disable-pip-version-check --no-deps --no-binary ansible-core -d "$download" "ansible-core==$version"; then
    rm -rf "$download"
    echo "conformance: cannot fetch the source of ansible-core $version from PyPI" >&2
    exit 1
  fi
  tar -xzf "$download/ansible_core-$version.tar.gz" -C "$download"
  mv "$download/ansible_core-$version" "$suite"
  rm -rf "$download"
fi
python3 -B scripts/test_conformance_results.py -q
run=(python3 scripts/conformance.py --suite "$suite" --reference "$venv" --cache "$cache" --bin "$shims")
[ "${1-}" != --fast ] || exec "${run[@]}" "$@"
# What targets install with pip. Their systems have no network.
wheels=(bcrypt build coverage packaging passlib==1.7.4 pexpect==4.9.0 psutil==5.9.8 setuptools tomli tomli-w trustme wheel)
old=(pexpect==3.0 pexpect==3.3) # further versions, published only as source
stamp="$("$venv/bin/python" -V) ${wheels[*]} ${old[*]}"
if [ "$(cat "$cache/wheels/stamp" 2>/dev/null)" != "$stamp" ]; then
  "$venv/bin/pip" download -q --disable-pip-version-check -d "$cache/wheels" "${wheels[@]}"
  for name in "${old[@]}"; do "$venv/bin/pip" wheel --use-pep517 -q --disable-pip-version-check -w "$cache/wheels" "$name"; done
  echo "$stamp" >"$cache/wheels/stamp"
fi
# Many targets wait, so more run at once than there are processors.
exec "${run[@]}" --layer .cache/conformance --lab bin/volant-lab --jobs $((2 * $(nproc))) "$@"
