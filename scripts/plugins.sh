#!/usr/bin/env bash
# plugins.sh REFERENCE DIR: installs the community package and what its plugins need into the virtual
# environment DIR, and compares them under Volant and under ansible-core. The programs that the
# plugins call go into directories beside DIR. It needs root.
set -euo pipefail
cd "$(dirname "$0")/.."
reference=$1 dir=$2
[ -x "$dir/bin/pip" ] || "$reference/bin/python" -m venv "$dir"
"$dir/bin/pip" install -q --no-compile --disable-pip-version-check "ansible-core==$(scripts/core-release.sh)" 'ansible==12.*' 'cryptography<51' \
  pywinrm pypsrp 'paramiko<4' 'ara[server]' python-logstash prettytable opentelemetry-sdk opentelemetry-exporter-otlp redis \
  molecule ansible-navigator kubernetes==33.1.0 jsonpatch==1.33 textfsm==2.1.2 oras==0.2.44
scripts/packages.sh test system image podman
scripts/kubernetes.sh "$dir/../kubernetes"
scripts/conda.sh "$dir/../sops" go-sops=3.13.1 age=1.3.1
scripts/conda.sh "$dir/../docker" docker-cli=29.5.2

# The tests have no network, so they get the packages of their hosts from an archive.
packages=$dir/../host-packages.tar
if [ ! -e "$packages" ]; then
  lab=$(mktemp -d)
  trap 'bin/volant-lab down --dir "$lab/lab" >/dev/null; rm -rf "$lab"' EXIT
  scripts/isolate.sh bin/volant-lab systemd up --dir "$lab/lab" --hosts 1 >/dev/null
  bin/volant-lab exec --dir "$lab/lab" h1 'apt-get update -qq >&2 && apt-get install -qq -d --no-install-recommends iptables patch rsync >&2 &&
    cd /var/cache/apt/archives && tar -c *.deb' >"$lab/packages.tar"
  mv "$lab/packages.tar" "$packages"
fi

# The probes must print every attribute that a plugin of the package reads.
"$dir/bin/python" -B scripts/test_plugin_survey.py -q
"$dir/bin/python" -B scripts/plugin_survey.py --check e2e/extensions/testdata/probes/attributes.txt "$dir"/lib/python3*/site-packages

scripts/isolate.sh env VOLANT_SYSTEMD_LAB=1 VOLANT_ANSIBLE_CORE="$reference" VOLANT_BIN="$PWD/bin" \
  go test -count=1 -timeout 1h -run TestCommunity ./e2e/extensions -community="$dir"
