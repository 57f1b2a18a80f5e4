#!/usr/bin/env bash
# modules.sh REFERENCE COLLECTIONS [GO_TEST_FLAG...]: compare the native modules with their Python originals. It runs the
# cases of make test and make test-system, and VOLANT_TEST_FUZZ (40) random argument sets for each file module.
set -euo pipefail
export VOLANT_ANSIBLE_CORE=$1 VOLANT_TEST_COLLECTIONS=$2 VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_FUZZ=${VOLANT_TEST_FUZZ:-40}
[ "$(id -u)" = 0 ] || echo "not root: cases that change the system are skipped"
go test -count=1 -timeout 60m ./hostagent/modules/... ./internal/argspec "${@:3}"
