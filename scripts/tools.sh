#!/usr/bin/env bash
# tools.sh: installs the programs that start Ansible, and runs the examples of docs/tools.md and
# other tests with them. Arguments go to go test.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=$PWD/.cache tools=$PWD/.cache/ecosystem
scripts/packages.sh tools podman image
scripts/conda.sh "$tools/opentofu" opentofu=1.11.5
lint=ansible-lint==27.1.0
scripts/reference.sh "$tools/2.16" 2.16 $lint
scripts/reference.sh "$tools/2.19" 2.19 $lint molecule==26.12.0 'molecule-plugins[podman]==26.11.0' ansible-runner==2.4.3
scripts/reference.sh "$tools/2.22" 2.22 $lint
if [ ! -x "$tools/providers/terraform-provider-ansible" ]; then
  provider=github.com/ansible/terraform-provider-ansible@v1.3.0
  go mod download $provider
  CGO_ENABLED=0 go build -C "$(go env GOMODCACHE)/$provider" -o "$tools/providers/" .
fi
if [ ! -f "$tools/debian.tar" ]; then
  mmdebstrap --quiet --variant=essential --include=python3 --format=tar bookworm "$tools/debian.new" http://deb.debian.org/debian
  mv "$tools/debian.new" "$tools/debian.tar"
fi
# The tests have no network, so the image of their hosts is built here.
lab=$(mktemp -d)
scripts/isolate.sh bin/volant-lab systemd up --hosts 1 --dir "$lab/lab" >/dev/null
bin/volant-lab down --dir "$lab/lab" >/dev/null
rm -rf "$lab"
scripts/isolate.sh env VOLANT_SYSTEMD_LAB=1 VOLANT_BIN="$PWD/bin" VOLANT_ANSIBLE_CORE="$cache/reference" VOLANT_TEST_COLLECTIONS="$cache/collections" \
  go test -vet=off -trimpath -count=1 -v -timeout 1h -run '^TestRealTools' ./e2e/guides -tools="$tools" "$@"
