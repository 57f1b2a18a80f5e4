#!/usr/bin/env bash
# modules.sh REFERENCE NEWEST COLLECTIONS [GO_TEST_FLAG...]: compare the native modules and facts with their Python originals
# in both installations of ansible-core. It runs the cases of make test FULL=1 and make test-system, and VOLANT_TEST_FUZZ (40) random
# argument sets for each file module. SEED selects them.
set -euo pipefail
export VOLANT_TEST_COLLECTIONS=$3 VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_FUZZ=${VOLANT_TEST_FUZZ:-40}
[ "$(id -u)" = 0 ] || echo "not root: cases that change the system are skipped"
VOLANT_ANSIBLE_CORE=$1 go test -count=1 -timeout 60m ./hostagent/modules/... ./hostagent/facts ./internal/argspec -skip '^TestFuzz$' "${@:4}"
VOLANT_ANSIBLE_CORE=$2 go test -count=1 -timeout 60m ./hostagent/modules ./hostagent/facts -skip '^TestFuzz$' "${@:4}"
for core in "$1" "$2"; do
  VOLANT_ANSIBLE_CORE=$core go test -count=1 -timeout 60m ./hostagent/modules -run '^TestFuzz$' "${@:4}" ${SEED:+"-random.seed=$SEED"}
done
