#!/usr/bin/env bash
# make bench NAME=name [VARIABLE=value...] runs one benchmark:
#   runs       whole runs beside ansible-core with pipelining, on two systemd hosts (root; the default)
#   survey     every command, API route and page at two sizes (root; ONLY=regexp BEFORE=file.json)
#   all        runs, links, survey, and parts of data (root, an hour; BEFORE=path/volant)
#   readme     rewrites the README's chart and terminal session (root, an idle machine; RUNS=n)
#   data       large directories and files beside ansible-core on a systemd host (root; FILES=n SCALE=x ONLY=regexp)
#   results    CPU time and memory for large results (root; HOSTS="300 3000" FORMS=names)
#   vault      the vault command beside ansible-vault (MB=n SIDES=names)
#   public     public projects beside ansible-core with pipelining and Mitogen on systemd hosts (root; CHECKOUTS=dir ONLY=names SIDES=names)
#   selinux    the four public roles on two virtual machines, with and without SELinux (root; RUNS=n)
#   profiles   converged runs on the lab profiles beside ansible-core (root; RUNS=n ONLY=names)
#   links      connects, memory per link and reconnects with 1,000 and 10,000 simulated agents; 100 hosts bootstrapped (SIZES="1000" COLD=0 for less)
#   sizing     memory and CPU of the controller and the pool with 30,000 simulated hosts
#              (HOSTS="1000 10000" for other numbers)
#   fleet      the controller's cost of converged checks on simulated hosts with recorded results (root; HOSTS="1000 10000" FORMS=names BEFORE=path/volant)
#   growth     the cost per host of everyday patterns (root; HOSTS="400 4000" FORMS=names)
#   changes    the cost per host of plans, diffs and undo previews (root; HOSTS="20 200")
#   undo       a converged and a changing run with and without undo data, on a systemd host (root; RUNS=n)
#   history    searches of records, their size, and large undos (root; ONLY=parts VOLANT_BIN=dir)
#   plan       a plan beside a check run on 1,000 simulated hosts (HOSTS=n RUNS=n)
#   pages      pages of the server with a year of runs, in time and memory (RUNS=n of 500 hosts each, POSTGRES=1)
#   hosts      Fleet, Hosts and volant status with 100,000 hosts, on SQLite and PostgreSQL
#              (HOSTS=n; DATA=dir keeps the filled database; ONLY=SQLite REQUESTS=regexp)
#   serve      2,000 scheduled runs an hour on 500 simulated hosts for T (5m), with the server killed every minute (SEED=n; SERVERS=n on PostgreSQL)
#   watch      1,000 simulated hosts of a watched job drift at once while one floods: all are shown within 60 s, and no schedule is late (WATCHED=n)
#   check      the fleet workload as a scheduled check: time until Fleet is current, the server's CPU time and memory (HOSTS=n PROFILE=dir)
#   relay      1,000 and 10,000 simulated agents that call a server, which is killed and started again (AGENTS_CALLING=n for one number)
#   servers    one, two and three servers on PostgreSQL: idle cost, click to first task, many runs, takeover (SERVERS=n for one number)
#   cluster    three servers on PostgreSQL with outbound agents: the cost per host of enrollment,
#              idling and sliced checks, also with a server killed or cut off, at a size and a
#              tenth of it (root; HOSTS=n PHASES=idle,check,kill,cut SLICE=n DIALS=n TENTH=0
#              PROFILE=dir VOLANT_BIN=dir)
#   latency    the latency targets of tests, and the idle cost of watching (root, an idle machine)
#   templates  a template rendered by Volant, by Jinja2 and by ansible-core, as a table
#   plugins    Python's start and plugins with a large argument, beside ansible-core (ONLY=regexp)
set -euo pipefail
cd "$(dirname "$0")/.."
reference=$PWD/.cache/reference

prepare() { make --no-print-directory "$@"; }
usage() { sed -n '/^set /q; s/^# //p' bench/bench.sh; }

# shellcheck disable=SC2086 # HOSTS and ONLY are lists
case ${1:-runs} in
runs)
  prepare build reference
  bench/runs.sh
  ;;
all)
  code=0
  for name in runs links data; do
    ONLY='loop|small' bench/bench.sh $name || code=1
  done
  BEFORE='' bench/bench.sh survey || code=1
  exit $code
  ;;
readme)
  prepare native reference
  export VOLANT_ANSIBLE_CORE=$reference
  BENCH_MITOGEN=$(bench/mitogen.sh) python3 bench/readme/figures.py
  ;;
data)
  prepare build reference
  bench/data.sh
  ;;
public)
  prepare build
  bench/public.sh
  ;;
selinux)
  prepare native reference
  scripts/packages.sh vm
  export VOLANT_ANSIBLE_CORE=$reference ANSIBLE_ROLES_PATH=${ANSIBLE_ROLES_PATH:-$PWD/.cache/roles}
  bench/roles.sh "$ANSIBLE_ROLES_PATH"
  python3 bench/selinux_roles.py
  ;;
profiles)
  prepare native reference
  export VOLANT_ANSIBLE_CORE=$reference
  BENCH_MITOGEN=$(bench/mitogen.sh) python3 bench/profiles.py
  ;;
links)
  prepare build
  bench/links.sh
  ;;
sizing)
  prepare native
  bench/sizing.sh ${HOSTS-}
  ;;
fleet)
  prepare native reference
  bench/fleet.sh ${HOSTS-}
  ;;
growth | changes | results)
  prepare native reference
  VOLANT_ANSIBLE_CORE=$reference "bench/$1.sh" ${HOSTS-}
  ;;
undo | plan | vault)
  prepare build reference
  VOLANT_ANSIBLE_CORE=$reference "bench/$1.sh"
  ;;
history)
  [ -n "${VOLANT_BIN-}" ] || prepare native
  bench/history.sh ${ONLY-}
  ;;
pages)
  prepare build
  VOLANT_TEST_POSTGRES=${POSTGRES-} VOLANT_BIN=$PWD/bin go test ./bench/pages -run 'TestMeasure|TestDrawn' -count=1 -timeout 60m -v -measure -runs "${RUNS:-2000}"
  ;;
hosts)
  prepare native
  VOLANT_BIN=$PWD/bin go test ./bench/pages -run "TestLargeFleet/${ONLY-}" -count=1 -timeout 60m -v -measure -hosts "${HOSTS:-100000}" -requests "${REQUESTS-}" -data "${DATA:+$(realpath -m "$DATA")}"
  ;;
serve)
  prepare build
  bench/measure.sh ./bench/schedules TestSchedules -serve.time "${T:-5m}" -serve.seed "${SEED:-1}" -serve.servers "${SERVERS:-0}"
  ;;
watch)
  prepare build
  bench/measure.sh ./bench/schedules TestWatch -serve.watch "${WATCHED:-1000}"
  ;;
check)
  prepare native reference
  VOLANT_ANSIBLE_CORE=$reference bench/measure.sh ./bench/schedules TestCheck -serve.check "${HOSTS:-1000}" -serve.profile "${PROFILE:+$(realpath -m "$PROFILE")}"
  ;;
relay)
  prepare build
  bench/measure.sh ./bench/reconnect TestComeBack -relay.agents "${AGENTS_CALLING:-1000,10000}"
  ;;
servers)
  prepare build
  for count in ${SERVERS:-1 2 3}; do
    VOLANT_BIN=$PWD/bin go test ./bench/scaling -run TestFigures -count=1 -v -args -servers.figures "$count"
  done
  ;;
cluster)
  [ -n "${VOLANT_BIN-}" ] || prepare native reference
  VOLANT_ANSIBLE_CORE=${VOLANT_ANSIBLE_CORE:-$reference} bench/cluster.sh
  ;;
latency)
  prepare system-needs native
  tests=(AgentKilledBetweenTasks WatchAndRemediate RunsStartPromptly FarAgent FloodedController Ways
    'ThousandArrivals.*' Watch '.*ObeysTimeout.*' 'CloudInit.*' 'Profile.*' FleetBehindALoadBalancer
    LongListsOpenInASecond LargeLog MemoryAndIdleCPU SystemdHost)
  export VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_RELEASE=1 VOLANT_BIN=$PWD/bin VOLANT_ANSIBLE_CORE=$reference
  scripts/isolate.sh go test -p 1 -parallel 1 -count=1 -timeout 1h -v -run "^Test($(IFS='|' && echo "${tests[*]}"))\$" \
    ./e2e/{agent,browser,extensions,jobruns,link,multiserver,playbooks,relaying,rollouts} ./hostagent/watch -latency
  ;;
templates)
  prepare reference
  VOLANT_ANSIBLE_CORE=$reference go test ./controller/project/lang/template/difftest -run TestSpeed -count=1 -v -args -difftest.speed
  ;;
survey)
  [ -n "${VOLANT_BIN-}" ] || prepare native
  prepare reference
  bench/survey.sh
  ;;
plugins)
  [ -n "${VOLANT_BIN-}" ] || prepare native
  [ -n "${DEPS-}" ] || bench/public/install.sh "$PWD/.cache/public" >&2
  python3 bench/plugins.py
  ;;
list) usage ;;
*)
  echo "bench: unknown name $1" >&2
  usage >&2
  exit 2
  ;;
esac
