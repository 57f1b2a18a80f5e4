#!/usr/bin/env bash
# release-inputs.sh STEP: prints a digest of what can affect a step of make test-release.
#
# A step that is listed here depends on all files but the manual and its site, contrib, the Go
# tests and the configuration of CI, and also on the paths in its line. Any other step depends on
# all files.
set -euo pipefail
cd "$(dirname "$0")/.."
case $1 in
arm | simulation | sequences) own=("e2e/$1") ;;
chaos | soak) own=(e2e/chaos) ;;
chaos-servers | e2e-servers) own=(e2e/multiserver) ;;
check-truth | compare-truth) own=(e2e/verdicts) ;;
collections | conformance | conformance-newest) own=(docs/develop/conformance.md) ;;
cores) own=(e2e/extensions e2e/compare) ;;
diff | fast-paths) own=(e2e/diff) ;;
fleet-churn | fleet-truth) own=(e2e/simulation) ;;
fuzz) own=('*_test.go') ;;
journeys) own=(e2e/journeys) ;;
latency) own=(e2e) ;;
madeup | old-values) own=(e2e/generated) ;;
modules) own=(hostagent internal/argspec) ;;
package-versions) own=(e2e/plans e2e/rollouts) ;;
plan-property) own=(e2e/plans/property) ;;
plugins) own=(e2e/extensions) ;;
test-vm) own=(e2e/vm hostagent/modules contrib) ;;
undo-property) own=(e2e/undo/property) ;;
undo-truth) own=(e2e/undo/truth) ;;
*) own=(.) ;;
esac
{
  go env GOVERSION
  scripts/tree.sh ':!docs' ':!contrib' ':(exclude,glob)*.md' ':!*_test.go' ':!.ci' ':!.github' ':!.golangci.yml' \
    ':!mkdocs.yml' ':!scripts/site'
  scripts/tree.sh "${own[@]}"
} | git hash-object --stdin
