#!/usr/bin/env bash
# plugins.sh REFERENCE DIR: installs the community package and what its plugins need into the virtual
# environment DIR, and compares them under Volant and under ansible-core.
set -euo pipefail
cd "$(dirname "$0")/.."
reference=$1 dir=$2
[ -x "$dir/bin/pip" ] || "$reference/bin/python" -m venv "$dir"
"$dir/bin/pip" install -q --no-compile --disable-pip-version-check "ansible-core==$(scripts/core-release.sh)" 'ansible==12.*' 'cryptography<51' \
  pywinrm pypsrp 'paramiko<4' 'ara[server]' python-logstash prettytable opentelemetry-sdk opentelemetry-exporter-otlp redis \
  molecule ansible-navigator
VOLANT_BIN=$PWD/bin go test -count=1 -timeout 30m -run TestCommunity ./e2e/extensions -community="$dir"
