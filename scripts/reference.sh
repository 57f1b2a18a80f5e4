#!/usr/bin/env bash
# reference.sh DIR [SERIES [PACKAGE...]]: ansible-core in a virtual environment at DIR, made once. Tests compare with it and modules
# that are not native come from it. The packages are installed in the place of ansible-runner.
set -euo pipefail
scripts=$(dirname "$0") dir=$1
want=$("$scripts/core-release.sh" "${2-}")
packages=("${@:3}")
if [ -x "$dir/bin/ansible" ] && "$dir/bin/python" -c "import ansible.release as r; raise SystemExit(r.__version__ != '$want')" 2>/dev/null; then
  exit 0
fi
python=$("$scripts/python.sh" "${want%.*}")
echo "reference: installing ansible-core $want in $dir"
rm -rf "$dir"
"$python" -m venv "$dir"
# From cryptography 51 on, ansible-core 2.19 begins every output with a warning of Python's.
"$dir/bin/pip" install -q --disable-pip-version-check "ansible-core==$want" 'cryptography<51' passlib bcrypt "${packages[@]:-ansible-runner==2.4.1}" ||
  { echo "volant: pip cannot install ansible-core==$want; check access to PyPI" >&2; rm -rf "$dir"; exit 1; }
