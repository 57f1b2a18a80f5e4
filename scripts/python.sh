#!/usr/bin/env bash
# python.sh SERIES: prints the path of a Python with venv that this ansible-core supports. The system's comes first, because tests run
# it as other users too. Then come PATH, pyenv, Debian's packages and, if micromamba is installed, conda-forge.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
read -ra versions < <(grep '^var pythons' "$root/controller/project/compat/compat.go" | grep -oE '"[0-9. ]+"' | tr -d '"' | sed -n "$((${1#2.} - 15))p")
conda=$root/.cache/python${versions[0]}

find_python() {
  local version python candidates=(/usr/bin/python3 "${versions[@]/#/python}" python3)
  for version in "${versions[@]}"; do candidates+=("${PYENV_ROOT:-$HOME/.pyenv}/versions/$version".*/bin/python3); done
  for python in "${candidates[@]}" "$conda/bin/python3"; do
    "$python" -c 'import sys, ensurepip
if "%d.%d" % sys.version_info[:2] not in sys.argv: sys.exit(1)
print(sys.executable)' "${versions[@]}" 2>/dev/null && return
  done
  return 1
}

find_python && exit
"$root/scripts/packages.sh" python >&2
find_python && exit
if command -v micromamba >/dev/null; then
  echo "python: installing Python ${versions[0]} from conda-forge in $conda" >&2
  rm -rf "$conda"
  micromamba create -q -y -p "$conda" --override-channels -c conda-forge "python=${versions[0]}" >&2 && find_python && exit
fi
echo "volant: ansible-core $1 needs one of Python ${versions[*]}, with venv. Put one on PATH or in pyenv, or install micromamba." >&2
exit 1
