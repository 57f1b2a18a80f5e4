#!/usr/bin/env bash
# reference.sh DIR: ansible-core 2.19.12 in a virtual environment at DIR, made once. Tests compare
# with it and modules that are not native come from it.
set -euo pipefail
dir=$1 want=2.19.12
if [ -x "$dir/bin/ansible" ] && "$dir/bin/python" -c "import ansible.release as r; raise SystemExit(r.__version__ != '$want')" 2>/dev/null; then
  exit 0
fi
# The system's Python comes first: tests run it as other users, too.
find_python() {
  for python in /usr/bin/python3 python3.13 python3.12 python3.11 python3; do
    if "$python" -c 'import sys, ensurepip; raise SystemExit(sys.version_info < (3, 11))' 2>/dev/null; then return; fi
  done
  return 1
}
find_python || { "$(dirname "$0")/packages.sh" python && find_python; } || {
  echo "volant: ansible-core $want needs Python 3.11 or newer with venv (Debian: apt-get install python3 python3-venv)" >&2
  exit 1
}
echo "reference: installing ansible-core $want in $dir"
rm -rf "$dir"
"$python" -m venv "$dir"
# From cryptography 51 on, this ansible-core begins every output with a warning of Python's.
"$dir/bin/pip" install -q --disable-pip-version-check "ansible-core==$want" 'cryptography<51' passlib bcrypt ansible-runner==2.4.1 ||
  { echo "volant: pip cannot install ansible-core==$want: no way to PyPI?" >&2; rm -rf "$dir"; exit 1; }
