#!/usr/bin/env bash
# test.sh SUITE...: runs suites of tests, keeps their results in .cache/results and prints a summary.
#   default      every package; a slow one only if a change concerns it or FULL is set;
#                with FULL, the file OMIT may list tests to leave out
#   omitted      the tests in scripts/omitted.txt
#   conformance  the fast targets of ansible-core's integration suite
#   newest       the same for the newest ansible-core
#   hosts        the tests of the system tier
#   promises     those of them that scripts/promises.txt lists
#   postgres     the suites of the store and the server on PostgreSQL
#   store        those of the store and the cluster only
#   portable     the code paths of macOS: volant and some packages, built for Linux with the tag portable
#   race         the packages with the most concurrency and those of undo, lockout and watch, under the race detector
#   release      the tests of the release tier
#   vm           the tests on a virtual machine; with FULL, also the comparisons of all file modules
# With VOLANT_TEST_COVER, which scripts/cover.sh sets, all suites but portable and race write coverage data there.
set -euo pipefail
cd "$(dirname "$0")/.."
# The flags of make build, so that the tests and the programs that they build share its cache.
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -trimpath -buildvcs=false"
export VOLANT_ANSIBLE_CORE=$PWD/.cache/reference VOLANT_TEST_COLLECTIONS=$PWD/.cache/collections VOLANT_BIN=${VOLANT_BIN:-$PWD/bin}
results=.cache/results
# The longest first, here and below, so that no package runs alone at the end.
concurrent=(./controller/server/{work/{rollouts,requests,dispatch},status/{reconcile,runindex}} ./controller/change/plan ./hostagent/undo
  ./wire/{session,multistore} ./hostagent/{daemon,workers,dedup} ./controller/{engine/{ahead,resume,strategy},link/{fleet,pool},project/lang/trust}
  ./controller/server/{cluster,work/{alerts,executor,holds,live,remote,review},relay}
  ./hostagent/{undo/...,lockout/...,watch,rootwatch} ./controller/{change/...,cli/undocmd,engine/watch/...}
  ./controller/server/status/{watch,remediation})

# first_try NAME ARGUMENT...: runs go test and saves the results. Many tests wait for timeouts, so
# more packages run at once than there are processors.
first_try() {
  local name=$1 before=() after=()
  shift
  if [ -n "${VOLANT_TEST_COVER-}" ] && [ "$name" != race ]; then
    before=(-cover -coverpkg=volant/... -overlay "$VOLANT_TEST_COVER/overlay.json")
    after=(-args "-test.gocoverdir=$VOLANT_TEST_COVER/tests")
  fi
  go test -json -vet=off -timeout "${TIMEOUT:-50m}" -p $(($(nproc) + 1)) "${before[@]}" "$@" "${after[@]}" |
    $results/testreport follow "$results/$name.json"
}

# repeat_failed NAME ARGUMENT...: repeats each failed test alone, with the flags among the
# arguments of first_try. It succeeds if all of them are flaky.
repeat_failed() {
  local argument flags=()
  for argument in "${@:2}"; do
    [[ $argument == ./* ]] || flags+=("$argument")
  done
  $results/testreport repeat "$results/$1.json" -vet=off -timeout "${TIMEOUT:-50m}" "${flags[@]}"
}

# go_test NAME ARGUMENT...: runs tests without Go's cache. Packages start with "./".
go_test() {
  first_try "$1" -count=1 "${@:2}" || repeat_failed "$@"
}

# without_skips SUITE "QUERY" FLAG... [PACKAGE...]: runs the tests that a query of testreport
# selects, those of the given packages first. None of them may skip.
without_skips() {
  local selected
  # shellcheck disable=SC2086 # a list of words
  read -ra selected < <("$results/testreport" $2)
  [ ${#selected[@]} -gt 0 ] && go_test "$1" "${selected[@]:0:2}" "${@:3}" "${selected[@]:2}" || return
  no_skips "$1"
}

no_skips() {
  ! grep -q '"Action":"skip"' "$results/$1.json" || { echo "expected no skip in the suite $1" >&2 && return 1; }
}

# portable: volant gets the agents that make native has packed.
portable() {
  local bin=$PWD/.cache/portable version=${VERSION:-$(scripts/version.sh)}
  # The tag changes most packages, and compiling them takes longer than these tests.
  local -x GOFLAGS="$GOFLAGS '-gcflags=volant/...=-N -l -dwarf=false'"
  go build -tags release,portable -ldflags "-s -w -X volant/wire.Build=$version -X main.version=$version" -o "$bin/" ./cmd/volant || return
  go test -vet=off -tags portable -run TestPortableLists ./controller/engine/run || return
  ln -sf "$VOLANT_BIN/volant-lab" "$bin/"
  VOLANT_BIN=$bin VOLANT_TEST_COVER="" go_test portable -tags portable ./e2e/portable ./internal/{platform,atomicfile,unixsock} ./controller/engine/resume/journal
}

# race does not instrument SQLite's translated C code, whose memory is outside Go's heap, or Argon2,
# which works on a private buffer. It leaves the large tests that do one thing at a time to the
# default suite.
race() {
  local sequential='^(TestPrivateDiffsNeedTheIdentityAndAreBounded|TestStoresShareATreeThatNoRequestCanList'
  sequential+='|TestKilledUndoEndsInOneOfTwoStates|TestDamagedLogIsReported)$'
  local package flags=()
  for package in modernc.org/sqlite/lib modernc.org/libc golang.org/x/crypto/argon2; do
    flags+=("-gcflags=$package=-race=false -dwarf=false")
  done
  CGO_ENABLED=1 GOGC=400 go_test race -race "${flags[@]}" -skip "$sequential" "${concurrent[@]}"
}

# untracked_inputs prints a digest of what child processes of tests read, which Go's cache does
# not track: the files that are not Go, the user, and the installed programs and libraries.
untracked_inputs() {
  local path
  IFS=: read -ra path <<<"$PATH"
  {
    scripts/tree.sh ':!*.go' ':!docs'
    id
    uname -a
    ls -lL "${path[@]}" /var/lib/{dpkg/status,rpm} "$VOLANT_ANSIBLE_CORE"/lib/*/site-packages "$VOLANT_TEST_COLLECTIONS" || true
  } 2>/dev/null | git hash-object --stdin
}

# group NAME FLAG...: the first try of a group of `testreport groups`, the longest packages first.
group() {
  local packages longest='hostagent/(modules|python)|cmd/volant|bootstrap|e2e/.*'
  packages=$(sed -nE "s,^$1 (\./($longest))$,\1,p" $results/groups && sed -n "s/^$1 //p" $results/groups) || return
  # shellcheck disable=SC2086 # a list of words
  [ -z "$packages" ] || first_try "default-$1" "${@:2}" $packages
}

# selected runs the quick tests and all that cover a change. Those nearest to the change come
# first, so that a wrong edit fails soon.
selected() {
  local comparisons='(IsThePythonModule|BesideTheReference|MatchAnsibleCore)$'
  scripts/changed.sh | $results/testreport groups scripts/slow.txt >$results/groups || return
  echo "Packages in $results/groups: $(cut -d ' ' -f 1 $results/groups | sort | uniq -c | paste -sd , | xargs)."
  echo "Tests that match $comparisons run only in changed and affected packages."
  echo "make test FULL=1 runs all."
  group changed -count=1 || repeat_failed default-changed || return

  local -A pids
  group affected -count=1 &
  pids[affected]=$!
  group programs -count=1 -skip "$comparisons" &
  pids[programs]=$!
  # The digest matches no test. It is in the pattern because the pattern is part of the cache key.
  group unchanged -skip "$comparisons|$(untracked_inputs)" &
  pids[unchanged]=$!

  local name failed_groups=() code=0
  for name in "${!pids[@]}"; do
    wait "${pids[$name]}" || failed_groups+=("$name")
  done
  for name in "${failed_groups[@]}"; do
    repeat_failed "default-$name" || code=1
  done
  return $code
}

# listed_tests FILE prints a pattern that matches the tests in a file like scripts/omitted.txt.
listed_tests() {
  echo "^($(awk '/^[a-z]/ { print $2 }' "$1" | paste -sd '|'))\$"
}

# default records the tree that passed, as it was before the tests, for changed.sh. A run with OMIT
# does not, so that the next make test still runs the omitted tests that a change concerns.
default() {
  scripts/tree.sh >$results/tree || return
  if [ -n "${FULL-}" ]; then
    go_test default -skip "$(listed_tests "${OMIT:-/dev/null}")" ./hostagent/modules ./e2e/{jobruns,upgrade,link,ssh,extensions} ./... || return
  else
    selected || return
  fi
  # go test accepts a program that exits with 0 before its tests have finished.
  $results/testreport summary $results/default*.json >/dev/null || return
  [ -n "${OMIT-}" ] || mv $results/tree .cache/passed-tree
}

suite() {
  case $1 in
  default) default ;;
  omitted)
    # shellcheck disable=SC2046 # a list of words
    go_test omitted -run "$(listed_tests scripts/omitted.txt)" $(awk '/^[a-z]/ { print "./" $1 }' scripts/omitted.txt | sort -u)
    ;;
  conformance) CORE="" scripts/conformance.sh "" --fast ;;
  newest) CORE=latest scripts/conformance.sh "" --fast ;;
  # The longest first, so that the packages that wait for timers run beside those that use the processors.
  hosts)
    VOLANT_SYSTEMD_LAB=1 without_skips hosts "select scripts/skips.txt system" -parallel 4 \
      ./e2e/{undo,journeys,undo/truth,week,browser,undo/property,image} ./hostagent/modules \
      ./e2e/{multiserver,rollouts,pageflows,lock,visibility} ./bootstrap ./e2e/agent ./hostagent/watch
    ;;
  promises) VOLANT_SYSTEMD_LAB=1 without_skips promises "promises scripts/skips.txt scripts/promises.txt" -parallel 4 ;;
  postgres)
    # shellcheck disable=SC2046 # a list of words
    VOLANT_TEST_POSTGRES=1 GOGC=400 go_test postgres ./controller/server{/work/rollouts,,/auth} \
      $(grep -rlE 'storetest\.(Open|OnPostgres)\(|worktest\.Main\(' --include='*_test.go' cmd controller | sed 's,^,./,; s,/[^/]*$,,' | sort -u)
    ;;
  store) VOLANT_TEST_POSTGRES=1 GOGC=400 go_test store ./controller/server/{storage/store,cluster} ;;
  portable) portable ;;
  race) race ;;
  # One package at a time: the dead mount of one test would block the tests of others.
  release) VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_RELEASE=1 TIMEOUT=2h without_skips release "select scripts/skips.txt release" -p 1 ;;
  vm) TIMEOUT=3h go_test vm ./e2e/vm -vm ${FULL:+-vm.all} && no_skips vm ;;
  *) echo "test.sh: unknown suite $1" >&2 && return 2 ;;
  esac
}

mkdir -p $results
go build -o $results/testreport ./internal/testkit/testreport
failed=() files=()
for name; do
  echo "== $name"
  rm -f "$results/$name"{,-*}.{json,flaky}
  start=$SECONDS
  suite "$name" || failed+=("$name")
  echo "== $name took $((SECONDS - start)) s"
  for file in "$results/$name"{,-*}.json; do
    [ ! -f "$file" ] || files+=("$file")
  done
done
[ ${#files[@]} = 0 ] || $results/testreport summary "${files[@]}" || failed+=(summary)
if [ ${#failed[@]} -gt 0 ]; then
  echo "failed suites: ${failed[*]}" >&2
  exit 1
fi
