#!/usr/bin/env bash
# collection_targets.sh ARGUMENT...: installs what the integration targets of collections need into .cache, once, and runs
# collection_targets.py with the arguments.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=.cache/collection-targets
# Targets install these with pip, and their systems have no network.
libraries=(fqdn hashids jc jmespath jsonpatch)
installed=("ansible-core==$(scripts/core-release.sh)" 'bcrypt<5' 'cryptography<46' dnspython idna lxml 'paramiko<4' passlib==1.7.4 petname prettytable pycdlib xkcdpass
  "${libraries[@]}")
if [ "$(cat $cache/venv/contents 2>/dev/null)" != "${installed[*]}" ]; then
  rm -rf $cache/venv
  /usr/bin/python3 -m venv $cache/venv # the system's Python, which other users can run
  $cache/venv/bin/pip install -q --disable-pip-version-check "${installed[@]}"
  $cache/venv/bin/pip download -q --disable-pip-version-check -d $cache/wheels "${libraries[@]}"
  echo "${installed[*]}" >$cache/venv/contents
fi
exec $cache/venv/bin/python -B scripts/collection_targets.py --cache $cache --volant bin/volant "$@"
