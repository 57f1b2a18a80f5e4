#!/usr/bin/env bash
# test.sh SUITE...: runs suites of tests, keeps their results in .cache/results and prints a summary.
#   default      every package; the slow ones only if FULL is set
#   conformance  the fast targets of ansible-core's integration suite
#   newest       the same for the newest ansible-core
#   hosts        the tests of the system tier
#   postgres     the suites of the store and the server on PostgreSQL
#   portable     the code paths of macOS: volant and some packages, built for Linux with the tag portable
#   race         the packages with the most concurrency and those of undo, lockout and watch, under the race detector
#   release      the tests of the release tier
#   vm           the tests on a virtual machine
# With VOLANT_TEST_COVER, which scripts/cover.sh sets, all suites but portable and race write coverage data there.
set -euo pipefail
cd "$(dirname "$0")/.."
# The flags of make build, so that the tests and the programs that they build share its cache.
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -trimpath -buildvcs=false"
export VOLANT_ANSIBLE_CORE=$PWD/.cache/reference VOLANT_TEST_COLLECTIONS=$PWD/.cache/collections VOLANT_BIN=${VOLANT_BIN:-$PWD/bin}
results=.cache/results
# The longest first, here and below, so that no package runs alone at the end.
concurrent=(./controller/server/dispatch ./controller/change/plan ./hostagent/undo
  ./wire/{session,multistore} ./hostagent/{daemon,workers,dedup} ./controller/{ahead,fleet,pool,strategy,lang/trust}
  ./controller/server/{cluster,live,relay}
  ./hostagent/{undo/...,lockout/...,watch,rootwatch} ./controller/{change/...,cli/undocmd,watch/...}
  ./controller/server/{watch,remediation})

# go_test SUITE ARGUMENT...: many tests wait for timeouts, so more packages run at once than there are processors.
go_test() {
  local suite=$1 before=() after=()
  shift
  if [ -n "${VOLANT_TEST_COVER-}" ] && [ "$suite" != race ]; then
    before=(-cover -coverpkg=volant/... -overlay "$VOLANT_TEST_COVER/overlay.json")
    after=(-args "-test.gocoverdir=$VOLANT_TEST_COVER/tests")
  fi
  go test -json -count=1 -vet=off -timeout "${TIMEOUT:-20m}" -p $(($(nproc) + 1)) "${before[@]}" "$@" "${after[@]}" |
    "$results/testreport" follow "$results/$suite.json"
}

# tier SUITE TIER FLAG... [PACKAGE...]: runs the tests that declare TIER, those of the given packages first.
# None of them may skip.
tier() {
  local selected
  read -ra selected < <("$results/testreport" select scripts/skips.txt "$2")
  [ ${#selected[@]} -gt 0 ] && go_test "$1" "${selected[@]:0:2}" "${@:3}" "${selected[@]:2}" || return
  no_skips "$1"
}

no_skips() {
  ! grep -q '"Action":"skip"' "$results/$1.json" || { echo "expected no skip in the suite $1" >&2 && return 1; }
}

# portable: volant gets the agents that make native has packed.
portable() {
  local bin=$PWD/.cache/portable version=${VERSION:-$(scripts/version.sh)}
  go build -tags release,portable -ldflags "-s -w -X volant/wire.Build=$version -X main.version=$version" -o "$bin/" ./cmd/volant || return
  go test -vet=off -tags portable -run TestPortableLists ./controller/run || return
  ln -sf "$VOLANT_BIN/volant-lab" "$bin/"
  VOLANT_BIN=$bin VOLANT_TEST_COVER="" go_test portable -tags portable ./e2e/portable ./internal/{platform,atomicfile,unixsock} ./controller/resume/journal
}

# default: the longest packages come first.
default() {
  if [ -n "${FULL-}" ]; then
    go_test default ./hostagent/modules ./e2e/{jobruns,extensions,diff} ./...
    return
  fi
  local first=(./cmd/volant ./bootstrap ./hostagent/python ./e2e/{playbooks,ssh,plans,undo})
  local slow='(bench|e2e)/.*|controller/plugins|controller/server(/auth|/backup|/dispatch|/projects)?'
  local comparisons='(IsThePythonModule|BesideTheReference|MatchAnsibleCore)$'
  echo "Running ${first[*]} and all packages that do not match $slow,"
  echo "without the tests that match $comparisons. make test FULL=1 runs all, as CI does."
  # shellcheck disable=SC2046 # a list of words
  go_test default -p $(($(nproc) + 4)) -skip "$comparisons" "${first[@]}" $(go list ./... | grep -vxE "volant/($slow)")
}

suite() {
  case $1 in
  default) default ;;
  conformance) CORE="" scripts/conformance.sh "" --fast ;;
  newest) CORE=latest scripts/conformance.sh "" --fast ;;
  # The longest first, so that the packages that wait for timers run beside those that use the processors.
  hosts)
    VOLANT_SYSTEMD_LAB=1 TIMEOUT=30m tier hosts system -parallel 4 ./e2e/{undo,week,image} ./hostagent/modules ./bootstrap ./e2e/agent ./hostagent/watch
    ;;
  postgres)
    # shellcheck disable=SC2046 # a list of words
    VOLANT_TEST_POSTGRES=1 go_test postgres ./controller/server{/dispatch,,/auth} \
      $(grep -rlE 'storetest\.(Open|OnPostgres)\(' --include='*_test.go' cmd controller | sed 's,^,./,; s,/[^/]*$,,' | sort -u)
    ;;
  portable) portable ;;
  race) CGO_ENABLED=1 go_test race -race "${concurrent[@]}" ;;
  # One package at a time: the dead mount of one test would block the tests of others.
  release) VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_RELEASE=1 TIMEOUT=2h tier release release -p 1 ;;
  vm) TIMEOUT=3h go_test vm ./e2e/vm -vm && no_skips vm ;;
  *) echo "test.sh: unknown suite $1" >&2 && return 2 ;;
  esac
}

mkdir -p $results
go build -o $results/testreport ./internal/testkit/testreport
failed=() files=()
for name; do
  echo "== $name"
  rm -f "$results/$name.json"
  start=$SECONDS
  suite "$name" || failed+=("$name")
  echo "== $name took $((SECONDS - start)) s"
  [ ! -f "$results/$name.json" ] || files+=("$results/$name.json")
done
[ ${#files[@]} = 0 ] || $results/testreport summary "${files[@]}" || failed+=(summary)
if [ ${#failed[@]} -gt 0 ]; then
  echo "failed suites: ${failed[*]}" >&2
  exit 1
fi
