#!/usr/bin/env bash
# vet.sh: builds the 32-bit agent, and runs go vet on all packages for this machine, and on volant
# and the packages that it links for darwin/arm64.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0
go vet ./...
GOARCH=arm GOARM=6 go build -o /dev/null ./cmd/volant-agent

# The overlay hides the tests, which need Linux.
git ls-files -z --cached --others --exclude-standard '*_test.go' | .cache/reference/bin/python -c 'import json, sys
json.dump({"Replace": dict.fromkeys(sys.stdin.read().split("\0")[:-1], "")}, sys.stdout)' >.cache/no-tests.json
export GOOS=darwin GOARCH=arm64
go list -deps ./cmd/volant | grep ^volant/ | xargs go vet -overlay .cache/no-tests.json
