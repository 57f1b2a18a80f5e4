#!/usr/bin/env bash
# debian-testing.sh [PART...] tests Volant with dnf5, rpm, sudo-rs and uutils on the lab profile
# testing. The parts are modules, diff and hosts. It runs in scripts/isolate.sh, as
# make check NAME=debian-testing does.
set -euo pipefail
cd "$(dirname "$0")/.."
export VOLANT_SYSTEMD_LAB=1
go_test=(go test -vet=off -trimpath -count=1 -timeout 1h)

# modules runs the comparisons of native and Python modules on a host. It leaves out those for apt,
# which the profile hides, and those that use none of the four programs.
modules() (
  work=$(mktemp -d)
  lab() { "$VOLANT_BIN/volant-lab" "$1" --dir "$work/lab" "${@:2}"; }
  trap 'lab down && rm -rf "$work"' EXIT
  "$VOLANT_BIN/volant-lab" systemd up --profile testing --hosts 1 --dir "$work/lab"
  lab exec h1 'lab-install cron git unzip xz-utils bzip2 zstd >/dev/null'

  root=$work/lab/hosts/h1/root
  lab exec h1 'python3 -m venv --without-pip /test/core'
  cp -a hostagent "$root/test"
  cp -a "$VOLANT_ANSIBLE_CORE"/lib/python3*/site-packages/ansible "$root"/test/core/lib/python3*/site-packages
  cp -a "$VOLANT_TEST_COLLECTIONS/." "$root/test/collections"
  lab exec h1 'python3 -m compileall -q /test/core/lib/python3*/site-packages/ansible/module_utils'

  # on_host PACKAGE TESTS runs the tests of a package that match a regular expression.
  on_host() {
    CGO_ENABLED=0 go test -vet=off -trimpath -c -o "$root/test/$1/test" "./$1"
    lab exec h1 -- env -C "/test/$1" VOLANT_SYSTEMD_LAB=1 VOLANT_ANSIBLE_CORE=/test/core VOLANT_TEST_COLLECTIONS=/test/collections \
      ./test -test.v -test.timeout 1h -test.run "$2" | tee -a "$work/log" | grep -vE '^=== |^ +--- PASS|handed back to Python'
  }
  on_host hostagent/modules 'Dnf5|OfRPM|SetupModule|Test(Command|Copy|File|Find|Group|PosixMount|Stat|Unarchive|User)Is'
  on_host hostagent/modules/packages RPM
  on_host hostagent/undo/system RPM
  on_host hostagent/facts .
  if grep -E '^--- SKIP: .*(Dnf5|RPM|AgainstReference)' "$work/log"; then
    echo "debian-testing: the host lacks a program that these tests need" >&2
    exit 1
  fi
)

# diff has no cache of ansible-core's results, because they change with Debian testing.
diff() {
  "${go_test[@]}" -v ./e2e/diff -run 'TestDiff$' -diff -diff.profile=testing -diff.only="${ONLY:-^(become|dnf|facts)$}"
}

hosts() {
  "${go_test[@]}" ./e2e/plans ./e2e/rollouts -run 'TestPackageVersions|TestWavesGetTheSameVersions' -versions.profiles=testing
  "${go_test[@]}" ./e2e/agent -run 'TestDnf|TestSudoRs' -dnf.profile=testing -sudo.profile=testing
  "${go_test[@]}" ./e2e/undo -run TestUndoOfDnf -dnf.profile=testing
  "${go_test[@]}" ./e2e/journeys -run TestJourneys/testing_login -journeys.all
}

[ $# != 0 ] || set -- modules diff hosts
for part; do
  case $part in
  modules | diff | hosts) "$part" ;;
  *)
    echo "debian-testing: unknown part $part" >&2
    exit 2
    ;;
  esac
done
