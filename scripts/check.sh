#!/usr/bin/env bash
# make check NAME=name [VARIABLE=value...] runs one of the checks that are too slow for CI:
#   vet                 go vet for Linux and macOS, and a build of the 32-bit agent
#   omitted             the tests of the default tier that CI leaves out
#   test-slow           the Go tests of the release tier (root)
#   test-vm             SELinux, fapolicyd and a mixed inventory on an emulated virtual machine
#                       (root; FULL=1 compares all file modules there)
#   journeys            each journey on each profile of volant-lab (root; VM=true CIS_ROLE=dir)
#   package-versions    plans and rollouts with apt and dnf (root; PROFILES=default,redhat)
#   modules             native and Python modules compared: every case, and more random ones than make test (root)
#   arguments           random arguments and file modules, compared with ansible-core (SEED=n)
#   templates           generated templates, compared with ansible-core (SEED=n RUNS=n)
#   diff                results, output and host state compared with ansible-core on two systemd hosts (root, an hour at first; ONLY=^copy)
#   conformance-newest  make conformance with the newest ansible-core (root)
#   collections         integration targets of community.general, ansible.posix and community.crypto (root; COLLECTIONS="DIR..." TARGETS="a b")
#   fast-paths          plays with fast paths and undo on and off (root; SEED=n RUNS=n)
#   cores               every way a Python module runs, with ansible-core 2.16 to 2.22 and Python 3.6 to 3.15
#   plugins             plugins of the community package, ARA, Molecule and mocks of Windows and switches, compared with ansible-core
#   clouds              the inventories of six clouds against mocks, compared with ansible-core
#                       (root; HOSTS=n also compares CPU time)
#   tools               Packer, ansible-lint, Molecule, OpenTofu and 300 CI jobs (root)
#   debian-testing      modules, plans, updates and become with dnf5, rpm 6, sudo-rs and uutils
#                       (root; PARTS="modules diff hosts" ONLY=^file)
#   connections         real kubectl, Incus, LXD, buildah and podman, beside ansible-core (root)
#   arm                 the ARM agents run a playbook on emulated machines with Debian's kernels
#   dist-test           the packages are reproducible, signed, and installed, upgraded and removed on new systemd hosts (root)
#   image-test          the archive of make image, run by podman as a server and a controller (root)
#   helm                the chart with Helm 3 and 4, the API server of Kubernetes and podman (root)
#   chaos               random faults against real agents: every sub-task ran once or is reported lost (SEED=n RUNS=n)
#   chaos-servers       three servers on PostgreSQL, killed, frozen and cut off at random: no run or stage is lost or repeated (SEED=n RUNS=n)
#   e2e-servers         the slow tests of several servers, with PostgreSQL stopped for OUTAGE (2m)
#   simulation          simulated servers, compared with a model (SEED=n RUNS=n LENGTH=n)
#   sequences           random requests, approvals, pushes and restarts, compared with a model of the manual (SEED=n RUNS=n LENGTH=n)
#   fleet-truth         no false In sync or alarm in random histories (SEED=n RUNS=n LENGTH=n)
#   fleet-churn         runs and CPU time of a rollout while hosts are replaced (HOSTS=n)
#   undo-property       random plays are run and undone, with edits, kills and full disks in between (SEED=n RUNS=n TASKS=n)
#   undo-truth          undos keep real services and every byte (root; SEED=n RUNS=n HOSTS=n)
#   plan-property       random plays are planned and applied: apply makes only changes that the plan shows (root; SEED=n RUNS=n LENGTH=n SHRINK=true)
#   compare-truth       compare reports each task that differs in real runs (root; SEED=n RUNS=n)
#   check-truth         check finds planted mistakes, and rejects nothing that runs (SEED=n RUNS=n)
#   madeup              generated projects with ansible-core and volant; minimizes the differences (SEED=n RUNS=n KINDS="mixed merged saved")
#   old-values          the values of templates and generated projects, compared with ansible-core 2.16 and 2.18 (SEED=n RUNS=n CORPUS=dir)
#   latency             make bench NAME=latency, which fails if a target is missed (root)
#   soak                repeated runs for T (30s): memory, descriptors and goroutines must not grow
set -euo pipefail
cd "$(dirname "$0")/.."
cache=$PWD/.cache seed=${SEED:-1}
bin=VOLANT_BIN=$PWD/bin core=VOLANT_ANSIBLE_CORE=$cache/reference collections=VOLANT_TEST_COLLECTIONS=$cache/collections

prepare() { make --no-print-directory "$@"; }
isolated_test() { scripts/isolate.sh env "$bin" "$@"; }
go_test=(go test -vet=off -trimpath -count=1 -v)

case ${1-} in
vet)
  prepare reference
  scripts/vet.sh
  ;;
omitted)
  prepare native test-needs
  scripts/isolate.sh scripts/test.sh omitted
  ;;
test-slow)
  prepare system-needs build
  scripts/packages.sh release
  scripts/isolate.sh scripts/test.sh release
  ;;
test-vm)
  prepare system-needs native
  scripts/packages.sh vm
  scripts/isolate.sh scripts/test.sh vm
  ;;
journeys)
  prepare system-needs native
  [ "${VM:-false}" = false ] || scripts/packages.sh vm
  isolated_test VOLANT_SYSTEMD_LAB=1 "$core" "$collections" "${go_test[@]}" -timeout 3h ./e2e/journeys \
    -journeys.all -journeys.vm="${VM:-false}" -journeys.cis="${CIS_ROLE:+$(realpath "$CIS_ROLE")}"
  ;;
package-versions)
  prepare system-needs native
  isolated_test VOLANT_SYSTEMD_LAB=1 "$core" "${go_test[@]}" -timeout 1h -run 'TestPackageVersions|TestWavesGetTheSameVersions' ./e2e/plans ./e2e/rollouts \
    -versions.profiles="${PROFILES:-default,redhat}"
  ;;
modules)
  prepare system-needs
  scripts/isolate.sh scripts/modules.sh "$cache/reference" "$cache/newest" "$cache/collections"
  ;;
arguments)
  prepare reference
  isolated_test "$core" VOLANT_TEST_FUZZ=60 "${go_test[@]}" -timeout 30m -run '^(TestReference|TestFuzz)$' ./internal/argspec ./hostagent/modules \
    -random.seed "$seed"
  ;;
templates)
  prepare reference
  isolated_test "$core" "${go_test[@]}" -timeout 0 -run TestGenerated ./controller/project/lang/template/difftest \
    -difftest.seed "$seed" -difftest.count "${RUNS:-100000}"
  ;;
diff)
  prepare build reference
  mkdir -p "$cache/diff"
  env VOLANT_SYSTEMD_LAB=1 "$core" go test -count=1 -timeout 3h -run 'TestDiff$' ./e2e/diff -diff -diff.cache="$cache/diff" -diff.only="${ONLY-}"
  ;;
conformance-newest) prepare conformance CORE=latest ;;
collections)
  prepare native
  # shellcheck disable=SC2086 # a list of directories
  scripts/collection_targets.sh --targets "${TARGETS-}" ${COLLECTIONS-}
  ;;
fast-paths)
  prepare native test-needs
  isolated_test "$core" "$collections" "${go_test[@]}" -timeout 0 ./e2e/diff -run TestFastPathsChangeNothing \
    -fastpaths.seed "$seed" -fastpaths.plays $((20 * ${RUNS:-100}))
  ;;
cores)
  prepare build reference
  scripts/cores.sh
  ;;
plugins)
  prepare build reference
  scripts/plugins.sh "$cache/reference" "$cache/community"
  ;;
clouds)
  prepare native reference
  scripts/clouds.sh "$cache/reference" "$cache/clouds"
  isolated_test "$core" "${go_test[@]}" -timeout 1h -run "^(TestPlugins|TestEveryPlugin${HOSTS:+|TestCPUTime})$" ./e2e/cloud \
    -clouds="$cache/clouds" -clouds.hosts="${HOSTS:-0}"
  ;;
tools)
  prepare system-needs native
  scripts/tools.sh
  ;;
debian-testing)
  prepare system-needs native
  # shellcheck disable=SC2086 # a list of names
  isolated_test "$core" "$collections" scripts/debian-testing.sh ${PARTS-}
  ;;
connections)
  prepare native reference
  scripts/packages.sh test connections
  scripts/connections.sh "$cache"
  go test -vet=off -c -o bin/connections.test ./e2e/connections
  env -C e2e/connections "$bin" "$core" "$collections" ../../scripts/connections-lab.sh ../../bin/connections.test -test.v -test.timeout 30m -cache="$cache"
  ;;
arm)
  prepare every-agent reference
  scripts/packages.sh arm
  isolated_test "$core" "${go_test[@]}" -timeout 1h ./e2e/arm -images="$cache/arm"
  ;;
dist-test)
  prepare dist reference
  scripts/packages.sh test system
  env VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_RELEASE=1 "$bin" "$core" "${go_test[@]}" -timeout 1h \
    -run 'TestDist|TestPackages' ./e2e/upgrade ./e2e/install -dist="$PWD/dist"
  ;;
image-test)
  version=$(scripts/version.sh)
  prepare image reference VERSION="$version"
  scripts/packages.sh podman
  isolated_test VOLANT_SYSTEMD_LAB=1 "$core" "${go_test[@]}" ./e2e/image -archive="$PWD/dist/volant-$version-linux-$(go env GOARCH).oci.tar"
  ;;
helm)
  prepare system-needs native
  scripts/kubernetes.sh "$cache/kubernetes"
  scripts/conda.sh "$cache/helm4" kubernetes-helm=4.2.0
  isolated_test "${go_test[@]}" -timeout 30m ./e2e/helm -cache="$cache"
  ;;
chaos) scripts/chaos.sh "${SEED-}" "${RUNS-}" ;;
chaos-servers)
  prepare build
  go test -c -o bin/servers.test ./e2e/multiserver
  env "$bin" bin/servers.test -test.run TestChaos -servers.seed "$seed" -servers.runs "${RUNS:-100}"
  ;;
e2e-servers)
  prepare build
  env "$bin" go test ./e2e/multiserver -count=1 -timeout 0 -v -args -servers.outage "${OUTAGE:-2m}"
  ;;
simulation)
  isolated_test "${go_test[@]}" -timeout 0 -failfast ./e2e/simulation \
    -simulation.seed "${SEED:-25}" -simulation.count "${RUNS:-200}" -simulation.steps "${LENGTH:-40}" | grep -vE '^ *(=== |--- PASS)'
  ;;
sequences)
  prepare native
  isolated_test "${go_test[@]}" -timeout 0 ./e2e/sequences -sequences.seed "$seed" -sequences.runs "${RUNS:-25}" -sequences.length "${LENGTH:-100}"
  ;;
fleet-truth)
  isolated_test CGO_ENABLED=0 "${go_test[@]}" -timeout 0 ./e2e/simulation/truth -run TestRandomHistories \
    -truth.seed "$seed" -truth.runs "${RUNS:-200}" -truth.rounds "${LENGTH:-6}"
  ;;
fleet-churn) isolated_test CGO_ENABLED=0 "${go_test[@]}" -timeout 0 ./e2e/simulation/truth -run TestChurn -truth.hosts "${HOSTS:-1000}" ;;
undo-property)
  prepare native test-needs
  isolated_test VOLANT_SYSTEMD_LAB=1 "$core" "$collections" "${go_test[@]}" -timeout 0 ./e2e/undo/property \
    -property.seed "$seed" -property.runs "${RUNS:-120}" -property.hosts "${RUNS:-120}" -property.tasks "${TASKS:-20}"
  ;;
undo-truth)
  prepare system-needs native
  isolated_test VOLANT_SYSTEMD_LAB=1 "$core" "${go_test[@]}" -timeout 0 ./e2e/undo/truth \
    -truth.seed "$seed" -truth.runs "${RUNS:-200}" -truth.hosts "${HOSTS:-3}" -truth.override
  ;;
plan-property)
  prepare native reference
  isolated_test VOLANT_SYSTEMD_LAB=1 "$core" "${go_test[@]}" -timeout 0 ./e2e/plans/property \
    -property.seed "$seed" -property.runs "${RUNS:-300}" -property.length "${LENGTH:-8}" -property.shrink="${SHRINK:-false}"
  ;;
compare-truth)
  prepare system-needs native
  isolated_test VOLANT_SYSTEMD_LAB=1 "$core" "${go_test[@]}" -timeout 0 ./e2e/verdicts -run TestCompare \
    -verdicts.seed "$seed" -verdicts.runs "${RUNS:-300}"
  ;;
check-truth)
  prepare native reference
  isolated_test "$core" "${go_test[@]}" -timeout 0 ./e2e/verdicts -run TestCheck -verdicts.seed "$seed" -verdicts.runs "${RUNS:-300}"
  ;;
madeup)
  prepare build reference
  for kind in ${KINDS:-mixed merged saved}; do
    env "$core" go test ./e2e/generated -run TestProjects -count=1 -timeout 0 -v -args \
      -madeup.seed "$seed" -madeup.runs "${RUNS:-50}" -madeup.volant "$PWD/bin/volant" -madeup.answers "$cache/madeup" -madeup.kind "$kind"
  done
  ;;
old-values)
  prepare build
  scripts/old-values.sh "$seed" "${RUNS:-300}" "${CORPUS-}"
  ;;
latency) bench/bench.sh latency ;;
soak) scripts/soak.sh "${T:-30s}" ;;
*)
  [ $# = 0 ] || echo "check: unknown name $1" >&2
  sed -n '/^set /q; s/^# //p' scripts/check.sh >&2
  exit 2
  ;;
esac
