#!/usr/bin/env bash
# kubernetes.sh DIR: installs Helm and the programs of internal/testkit/kubetest into DIR/bin.
set -euo pipefail
exec "$(dirname "$0")/conda.sh" "$1" kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 kubernetes-helm=3.19.0
