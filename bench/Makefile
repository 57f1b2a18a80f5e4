# The benchmark targets. The Makefile of the repository includes this file: run make there.
comma := ,

.PHONY: bench bench-all bench-data bench-public bench-links bench-pages bench-serve bench-watch bench-relay bench-servers bench-templates bench-language

bench: build reference ## whole runs beside ansible-core with pipelining, on two systemd hosts (root)
	@bench/runs.sh

bench-all: ## bench, bench-links, bench-language, loops and small files, one after the other (root, an hour; BEFORE=path/volant)
	@ONLY='loop|small' $(MAKE) -j1 --keep-going bench bench-links bench-language bench-data

bench-data: build reference ## large directories and files beside ansible-core on a systemd host (root; FILES=n SCALE=x ONLY=regexp)
	@bench/data.sh

bench-public: build ## public projects beside ansible-core with pipelining and Mitogen on systemd hosts (root; CHECKOUTS=dir ONLY=names SIDES=names)
	@bench/public.sh

.PHONY: bench-selinux
bench-selinux: native reference ## the four public roles on two virtual machines, with and without SELinux (root; RUNS=n)
	@scripts/packages.sh vm
	@export VOLANT_ANSIBLE_CORE=$(REFERENCE) ANSIBLE_ROLES_PATH=$${ANSIBLE_ROLES_PATH:-$(CACHE)/roles}; \
		bench/roles.sh "$$ANSIBLE_ROLES_PATH" && python3 bench/selinux_roles.py

bench-links: build ## connects, memory a link, reconnect storm with 1,000 and 10,000 simulated agents; 100 hosts bootstrapped (SIZES="1000" COLD=0 for less)
	@bench/links.sh

.PHONY: bench-sizing
bench-sizing: native ## memory and CPU of controller, pool and server with 30,000 simulated hosts (HOSTS="1000 10000" for other numbers)
	@bench/sizing.sh $(HOSTS)

.PHONY: bench-fleet
bench-fleet: native reference ## the controller's cost of converged checks on simulated hosts with recorded results (root; HOSTS="1000 10000" FORMS=names BEFORE=path/volant)
	@bench/fleet.sh $(HOSTS)

.PHONY: bench-undo
bench-undo: build reference ## a converged and a changing run with and without undo data, on a systemd host (root; RUNS=n)
	@VOLANT_ANSIBLE_CORE=$(REFERENCE) bench/undo.sh

.PHONY: bench-plan
bench-plan: build reference ## a plan beside a check run on 1,000 simulated hosts (HOSTS=n RUNS=n)
	@VOLANT_ANSIBLE_CORE=$(REFERENCE) bench/plan.sh

bench-pages: build ## pages of `volant serve` with a year of runs, in time and memory (RUNS=n of 500 hosts each, POSTGRES=1)
	@VOLANT_TEST_POSTGRES=$(POSTGRES) VOLANT_BIN=$(CURDIR)/bin $(GO) test ./bench/pages -run 'TestMeasure|TestDrawn' -count=1 -timeout 60m -v -measure -runs $(or $(RUNS),2000)

bench-serve: T := $(if $(filter command line environment,$(origin T)),$(T),5m)
bench-serve: build ## schedules of `volant serve` on 500 simulated hosts for T (5m), 2,000 runs an hour, the server killed every minute: none late, lost or doubled (SEED=n; SERVERS=n on PostgreSQL)
	@bench/measure.sh ./bench/schedules TestSchedules -serve.time $(T) -serve.seed $(or $(SEED),1) -serve.servers $(or $(SERVERS),0)

bench-watch: build ## 1,000 simulated hosts of a watched job drift at once while one floods: all are shown within 60 s, and no schedule is late (WATCHED=n)
	@bench/measure.sh ./bench/schedules TestWatch -serve.watch $(or $(WATCHED),1000)

.PHONY: bench-check
bench-check: native reference ## the fleet workload as a scheduled check: time until Fleet is current, the server's CPU time and memory (HOSTS=n PROFILE=dir)
	@VOLANT_ANSIBLE_CORE=$(REFERENCE) bench/measure.sh ./bench/schedules TestCheck -serve.check $(or $(HOSTS),1000) -serve.profile "$(abspath $(PROFILE))"

bench-relay: build ## 1,000 and 10,000 simulated agents that call `volant serve`, which is killed and started again (AGENTS_CALLING=n for one number)
	@bench/measure.sh ./bench/reconnect TestComeBack -relay.agents $(or $(AGENTS_CALLING),1000$(comma)10000)

bench-servers: build ## one, two and three servers on PostgreSQL: idle cost, click to first task, many runs, take-over (SERVERS=n for one number)
	@for n in $(or $(SERVERS),1 2 3); do VOLANT_BIN=$(CURDIR)/bin $(GO) test ./bench/scaling -run TestFigures -count=1 -v -args -servers.figures $$n || exit 1; done

bench-templates: reference ## a template rendered here, by Jinja2 and by ansible-core, as a table
	@VOLANT_ANSIBLE_CORE=$(REFERENCE) $(GO) test ./controller/lang/template/difftest -run TestSpeed -count=1 -v -args -difftest.speed

bench-language: build reference ## start-up, 10,000 hosts, includes and look-ups beside ansible-core (QUICK=1: the slow ones of ours alone)
	@bin/volant shims .cache/shims >/dev/null && VOLANT_ANSIBLE_CORE=$(REFERENCE) python3 bench/language.py .cache/shims $(REFERENCE)/bin $(QUICK)
