#!/usr/bin/env bash
# cores.sh: every way a Python module runs, with each supported ansible-core as the source of modules and each
# Python of this machine that it supports. VERSIONS="2.16 2.22" for some; PYTHONS="/path ..." for others.
# Each version also runs a plugin of every kind, and volant compare.
# Where a version does not support a Python, the run must work or end with a message that says so.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=$PWD/.cache/cores
# Minor versions of Python 3 on managed hosts.
declare -A oldest=([2.16]=6 [2.17]=7 [2.18]=8 [2.19]=8 [2.20]=9 [2.21]=9 [2.22]=9)
declare -A newest=([2.16]=12 [2.17]=12 [2.18]=13 [2.19]=13 [2.20]=14 [2.21]=14 [2.22]=15)
# shellcheck disable=SC2206 # a list of words
pythons=(${PYTHONS:-})
if [ ${#pythons[@]} = 0 ]; then
  for minor in 6 7 8 9 10 11 12 13 14 15; do
    for p in python3.$minor "${PYENV_ROOT:-$HOME/.pyenv}"/versions/3.$minor.*/bin/python "$cache/python3.$minor/bin/python"; do
      if found=$(command -v "$p") && "$found" -c pass 2>/dev/null; then pythons+=("$("$found" -c 'import sys; print(sys.executable)')"); continue 2; fi
    done
    if command -v micromamba >/dev/null && micromamba create -q -y -p "$cache/python3.$minor" -c conda-forge "python=3.$minor" >/dev/null; then
      pythons+=("$cache/python3.$minor/bin/python")
    else
      echo "Python 3.$minor: not run, it is not installed"
    fi
  done
fi
# environment VERSION: prints a virtual environment with that ansible-core, in which plugins run.
environment() {
  local venv=$cache/$1-venv python
  if [ ! -x "$venv/bin/ansible" ]; then
    python=$(scripts/python.sh "$1") && "$python" -m venv --clear "$venv" &&
      "$venv/bin/pip" install -q --disable-pip-version-check "ansible-core==$1.*" >&2 || return
  fi
  echo "$venv"
}
scratch=$(mktemp -d "${TMPDIR:-/tmp}/volant-cores.XXXXXX")
trap 'rm -rf "$scratch"' EXIT
export ANSIBLE_NOCOLOR=1 VOLANT_NATIVE_MODULES=false VOLANT_FACTS=python VOLANT_STATE_DIR=$scratch/state
failed=0
for version in ${VERSIONS:-2.16 2.17 2.18 2.19 2.20 2.21 2.22}; do
  core=$cache/$version
  if [ ! -d "$core/ansible" ]; then
    mkdir -p "$core"
    python3 -m pip download -q --disable-pip-version-check --no-deps --ignore-requires-python -d "$core" "ansible-core==$version.*"
    python3 -m zipfile -e "$core"/ansible_core-*.whl "$core"
  fi
  for python in "${pythons[@]}"; do
    minor=$("$python" -c 'import sys; print(sys.version_info[1])')
    out=$(VOLANT_ANSIBLE_CORE=$core/ansible timeout 300 bin/volant playbook -i localhost, -c local \
      -e "ansible_python_interpreter=$python scratch=$scratch" e2e/extensions/testdata/cores/site.yml 2>&1) && rc=0 || rc=$?
    if [ $rc = 0 ]; then
      echo "ansible-core $version, Python 3.$minor: $(grep '^localhost ' <<<"$out" | tr -s ' ')"
    elif ((minor < ${oldest[$version]} || minor > ${newest[$version]})) && grep -q 'Set ansible_python_interpreter to a supported Python' <<<"$out"; then
      echo "ansible-core $version, Python 3.$minor: not supported, and reported as such"
    else
      failed=1
      printf 'ansible-core %s, Python 3.%s: FAILED, exit code %s\n%s\n' "$version" "$minor" "$rc" "$out"
    fi
  done
  if ! venv=$(environment "$version"); then
    failed=1
    echo "ansible-core $version, plugins: FAILED, it cannot be installed"
  elif out=$(VOLANT_ANSIBLE_CORE=$venv VOLANT_BIN=$PWD/bin env -u VOLANT_NATIVE_MODULES -u VOLANT_FACTS -u VOLANT_STATE_DIR \
    go test -count=1 -run '^(TestPluginKinds|TestGuardHolds)$' ./e2e/extensions ./e2e/compare 2>&1); then
    echo "ansible-core $version, plugins and compare: passed"
  else
    failed=1
    printf 'ansible-core %s, plugins and compare: FAILED\n%s\n' "$version" "$out"
  fi
done
exit $failed
