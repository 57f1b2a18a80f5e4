#!/usr/bin/env bash
# test.sh: formatting, vet, every test of the tree with real SSH, real QUIC and the real reference, and
# the quick targets of ansible-core's own integration suite.
set -euo pipefail
cd "$(dirname "$0")/.."
# As make build has it: what that compiled serves vet, the tests and the programs that they build, too.
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -trimpath -buildvcs=false"
scripts/lint.sh
# The module cron is compared with Python's where there is a crontab. Its daemon is not started.
if ! command -v crontab >/dev/null; then
  if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
    export DEBIAN_FRONTEND=noninteractive
    RUNLEVEL=1 apt-get install -y -qq --no-install-recommends cron >/dev/null 2>&1 ||
      { apt-get update -qq >/dev/null 2>&1 && RUNLEVEL=1 apt-get install -y -qq --no-install-recommends cron >/dev/null 2>&1; } || true
  fi
  command -v crontab >/dev/null || echo "test: no crontab (Debian: apt-get install cron): the tests of the module cron are skipped" >&2
fi
# The pages of the server are looked at with a browser.
if ! command -v chromium >/dev/null; then
  if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
    export DEBIAN_FRONTEND=noninteractive
    apt-get install -y -qq --no-install-recommends chromium fonts-dejavu-core >/dev/null 2>&1 ||
      { apt-get update -qq >/dev/null 2>&1 && apt-get install -y -qq --no-install-recommends chromium fonts-dejavu-core >/dev/null 2>&1; } || true
  fi
  command -v chromium >/dev/null || echo "test: no chromium (Debian: apt-get install chromium): the pages are not tried in a browser" >&2
fi
# Tests start PostgreSQL themselves. The service of the package is not started.
postgres() { command -v initdb >/dev/null || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null; }
if ! postgres; then
  if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
    export DEBIAN_FRONTEND=noninteractive
    RUNLEVEL=1 apt-get install -y -qq --no-install-recommends postgresql >/dev/null 2>&1 ||
      { apt-get update -qq >/dev/null 2>&1 && RUNLEVEL=1 apt-get install -y -qq --no-install-recommends postgresql >/dev/null 2>&1; } || true
  fi
  postgres || echo "test: no PostgreSQL (Debian: apt-get install postgresql): the tests of several servers are skipped" >&2
fi
export VOLANT_ANSIBLE_CORE=$PWD/.cache/reference VOLANT_BIN=$PWD/bin
# Many tests wait for timeouts, so one more package runs than there are processors. lint.sh has run vet.
go test -p $(($(nproc) + 1)) -vet=off -timeout 25m ./...
scripts/conformance.sh "" --fast
