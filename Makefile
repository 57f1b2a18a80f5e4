# Volant: make help lists what can be done. Everything installs its own needs,
# and says what is missing where it cannot.
SHELL := /bin/bash
GO ?= go
$(if $(word 2,$(CURDIR)),$(error the path of the checkout must not contain a space))
ifndef VERSION
VERSION := $(shell scripts/version.sh)
endif
LDFLAGS := -s -w -X volant/wire.Build=$(VERSION) -X main.version=$(VERSION)
BUILD := CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '$(LDFLAGS)'
# make dist adds arm, the agent for ARMv6 and newer 32-bit processors.
AGENTS := amd64 arm64
BIN := bin
CACHE := $(CURDIR)/.cache
# ansible-core, the reference and the source of the Python modules.
REFERENCE := $(CACHE)/reference
T ?= 30s
PKG ?= ./...

.PHONY: build install uninstall dist dist-test demo test e2e diff cores modules race lint fuzz chaos soak golden docs conformance cover clean help help-all needs reference

# programs ARCH...: volant with the agents of these architectures inside, volant-agent and volant-lab.
define programs
	@mkdir -p $(BIN) dist/agents
	@for arch in $(1); do \
		GOOS=linux GOARCH=$$arch GOARM=6 $(BUILD) -o dist/agents/volant-agent-linux-$$arch ./cmd/volant-agent || exit 1; \
	done
	@rm -rf cmd/volant/agents
	@CGO_ENABLED=0 $(GO) run -trimpath ./bootstrap/pack $(VERSION) cmd/volant/agents $(foreach a,$(1),$(a)=dist/agents/volant-agent-linux-$(a))
	$(BUILD) -tags release -o $(BIN)/ ./cmd/volant ./cmd/volant-agent ./cmd/volant-lab
endef

build: needs ## build all programs into bin/, with the amd64 and arm64 agents embedded in volant
	$(call programs,$(AGENTS))
	$(BUILD) -o $(BIN)/ ./e2e/cmd/volant-corpus

.PHONY: native test-system test-release test-slow test-needs system-needs
native: needs ## like build, with only this machine's agent and without volant-corpus
	$(call programs,$(shell $(GO) env GOARCH))

.PHONY: every-agent
every-agent: needs ## like native, with all release agents: amd64, arm64 and arm
	$(call programs,$(sort $(AGENTS) arm))

demo: native ## start some hosts, run a playbook on them twice, show the metrics, remove them
	@scripts/demo.sh

test: native test-needs ## unit and end-to-end tests, in under 10 minutes; passes without root (FULL=1 adds the slow comparisons with ansible-core)
	@scripts/isolate.sh scripts/test.sh default conformance

test-system: system-needs native ## OpenSSH, sudo, systemd hosts, rollouts, released programs, Prometheus, PostgreSQL, the race detector, the newest ansible-core (root)
	@scripts/isolate.sh scripts/test.sh hosts newest postgres portable race

test-release: system-needs lint-tools ## all checks; takes hours and resumes where it stopped (root; STEPS="diff" selects steps)
	@scripts/test-release.sh $(STEPS)

test-slow: system-needs build ## the Go tests that are too slow for CI, such as measurements and upgrades between protocols (root)
	@scripts/packages.sh release
	@scripts/isolate.sh scripts/test.sh release

.PHONY: test-vm
test-vm: system-needs native ## SELinux, fapolicyd and a mixed inventory on an emulated virtual machine (root)
	@scripts/packages.sh vm
	@scripts/isolate.sh scripts/test.sh vm

e2e: system-needs native ## the part of test-system that runs on systemd hosts (root)
	@scripts/isolate.sh scripts/test.sh hosts

test-needs: reference
	@scripts/packages.sh python test
	@scripts/collections.sh $(REFERENCE) $(CACHE)/collections

system-needs: test-needs
	@test "$$(id -u)" = 0 || { echo "volant: systemd hosts need root; make test does not" >&2; exit 1; }
	@scripts/packages.sh system
	@scripts/axe.sh $(CACHE)/axe
	@scripts/reference.sh $(CACHE)/newest latest
	@scripts/reference.sh $(CACHE)/core-2.16 2.16

diff: build reference ## compare results, output and host state with ansible-core on two systemd hosts (root, half an hour; VOLANT_DIFF_ONLY=^copy selects tests)
	@mkdir -p $(CACHE)/diff
	@VOLANT_SYSTEMD_LAB=1 VOLANT_DIFF=1 VOLANT_DIFF_CACHE=$(CACHE)/diff VOLANT_ANSIBLE_CORE=$(REFERENCE) $(GO) test -count=1 -timeout 3h -run 'TestDiff$$' ./e2e/diff

cores: build reference ## every way a Python module runs, with ansible-core 2.16 to 2.22 and Python 3.6 to 3.15
	@scripts/cores.sh

modules: system-needs ## compare native and Python modules: every case, and more random ones than make test (root)
	@scripts/isolate.sh scripts/modules.sh $(REFERENCE) $(CACHE)/newest $(CACHE)/collections

.PHONY: arm
arm: every-agent reference ## the ARM agents run a playbook on emulated machines with Debian's kernels
	@scripts/packages.sh arm
	@VOLANT_TEST_ARM=$(CACHE)/arm VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) scripts/isolate.sh $(GO) test -trimpath -count=1 -timeout 1h -v ./e2e/arm

.PHONY: plugins
plugins: build reference ## plugins of the community package, ARA, Molecule and mocks of Windows and switches, compared with ansible-core
	@scripts/plugins.sh $(REFERENCE) $(CACHE)/community

race: native test-needs ## the tests of make test under the race detector (PKG=./wire/... for some)
	CGO_ENABLED=1 VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) VOLANT_TEST_COLLECTIONS=$(CACHE)/collections \
		scripts/isolate.sh $(GO) test -race -trimpath -count=1 -timeout 1h $(PKG)

lint: reference ## gofmt, go vet, shellcheck, golangci-lint, ruff and mypy, which it installs
	@scripts/packages.sh lint
	@scripts/lint.sh

.PHONY: lint-tools
lint-tools: reference ## only install the linters, in .cache/tools
	@scripts/packages.sh lint
	@scripts/lint.sh tools

fuzz: reference ## every fuzz target, and templates against ansible-core, for T each (make fuzz T=10m)
	@scripts/fuzz.sh $(T)

chaos: ## random faults against real agents: every sub-task ran once or is reported lost (make chaos SEED=n RUNS=n)
	@scripts/chaos.sh "$(SEED)" "$(RUNS)"

.PHONY: chaos-servers e2e-servers
chaos-servers: build ## three servers on PostgreSQL, killed, frozen and cut off at random: no run or stage of a pipeline lost or repeated (SEED=n RUNS=n)
	@$(GO) test -c -o bin/servers.test ./e2e/multiserver
	@VOLANT_BIN=$(CURDIR)/bin bin/servers.test -test.run TestChaos -servers.seed $(or $(SEED),1) -servers.runs $(or $(RUNS),100)

.PHONY: undo-property
undo-property: native reference ## run and undo random plays, with edits, kills and full disks in between (SEED=n RUNS=n TASKS=n)
	@VOLANT_SYSTEMD_LAB=1 VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) VOLANT_TEST_COLLECTIONS=$(CACHE)/collections scripts/isolate.sh $(GO) test -trimpath ./e2e/undo/property -count=1 -timeout 0 -v \
		-property.seed $(or $(SEED),1) -property.runs $(or $(RUNS),120) -property.hosts $(or $(RUNS),120) -property.tasks $(or $(TASKS),20)

.PHONY: plan-property
plan-property: native reference ## plan and apply random plays: apply finishes, and makes only changes that the plan shows (root; SEED=n RUNS=n LENGTH=n SHRINK=true)
	@VOLANT_SYSTEMD_LAB=1 VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) scripts/isolate.sh $(GO) test -trimpath ./e2e/plans/property -count=1 -timeout 0 -v \
		-property.seed $(or $(SEED),1) -property.runs $(or $(RUNS),300) -property.length $(or $(LENGTH),8) -property.shrink=$(or $(SHRINK),false)

.PHONY: sequences
sequences: native ## random requests, approvals, pushes and restarts, compared with a model of the manual (SEED=n RUNS=n LENGTH=n)
	@VOLANT_BIN=$(CURDIR)/bin scripts/isolate.sh $(GO) test -trimpath ./e2e/sequences -count=1 -timeout 0 -v \
		-sequences.seed $(or $(SEED),1) -sequences.runs $(or $(RUNS),25) -sequences.length $(or $(LENGTH),100)

.PHONY: simulation
simulation: ## random histories of one to three servers with simulated runs and clocks, compared with a model of the manual (SEED=n RUNS=n LENGTH=n)
	@set -o pipefail; CGO_ENABLED=0 scripts/isolate.sh $(GO) test -trimpath -buildvcs=false ./e2e/simulation -count=1 -timeout 0 -failfast -v \
		-simulation.seed $(or $(SEED),25) -simulation.count $(or $(RUNS),200) -simulation.steps $(or $(LENGTH),40) | grep -vE '^ *(=== |--- PASS)'

e2e-servers: build ## the slow tests of several servers: upgrades from a5dd2967 and f896a2db, and PostgreSQL stopped for OUTAGE (2m)
	@VOLANT_BIN=$(CURDIR)/bin $(GO) test ./e2e/multiserver -count=1 -timeout 0 -v -args -servers.outage $(or $(OUTAGE),2m)

soak: ## repeat runs for T and check that memory, descriptors and goroutines do not grow (make soak T=10m)
	@scripts/soak.sh $(T)

.PHONY: madeup
madeup: build reference ## run generated projects with ansible-core and volant, and minimize the differences (make madeup SEED=n RUNS=n KINDS="mixed merged saved")
	@for kind in $(or $(KINDS),mixed merged saved); do VOLANT_ANSIBLE_CORE=$(REFERENCE) $(GO) test ./e2e/generated -run TestProjects -count=1 -timeout 0 -v -args \
		-madeup.seed $(or $(SEED),1) -madeup.runs $(or $(RUNS),50) -madeup.volant $(CURDIR)/bin/volant \
		-madeup.answers $(CURDIR)/.cache/madeup -madeup.kind $$kind || exit; done

.PHONY: old-values
old-values: build ## compare the values of templates and generated projects with ansible-core 2.16 and 2.18 (SEED=n RUNS=n CORPUS=dir)
	@scripts/old-values.sh $(or $(SEED),1) $(or $(RUNS),300) $(CORPUS)

golden: ## regenerate the golden files; review the diff
	$(GO) test ./controller/lang/compile -update
	$(GO) test $$(git grep -l 'flag.Bool("update"' -- cmd e2e/cmd bootstrap | xargs -n 1 dirname | sort -u | sed 's,^,./,') -run 'Document$$' -update

.PHONY: cost-baseline
cost-baseline: system-needs native ## count allocations, system calls, round trips and processes again for e2e/cost (root); review the diff
	@VOLANT_SYSTEMD_LAB=1 VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) VOLANT_TEST_COLLECTIONS=$(CACHE)/collections scripts/isolate.sh $(GO) test -trimpath ./e2e/cost -count=1 -update

docs: build ## man pages of every program in dist/man
	@for program in volant volant-agent volant-lab volant-corpus; do bin/$$program manual --man dist/man || exit 1; done

PREFIX ?= /usr/local

# sudo may know no Go: then what was built before is installed.
install: $(if $(shell command -v $(GO)),build) ## install volant, its man pages and completions under PREFIX (/usr/local)
	@test -x bin/volant || scripts/needs.sh
	scripts/install.sh bin/volant $(DESTDIR)$(PREFIX)

uninstall: ## remove the installed files from PREFIX
	scripts/install.sh --remove $(DESTDIR)$(PREFIX)

dist: every-agent ## .deb, .rpm, .tar.gz and Python wheels in dist/, each for amd64 and arm64; the last two also for macOS; SIGNING_KEY=FILE signs the first two
	@scripts/dist.sh $(VERSION) $(filter-out arm,$(AGENTS))

dist-test: dist ## the packages on new systemd hosts: installed, used, upgraded from the releases, removed (root)
	@VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_RELEASE=1 VOLANT_DIST=$(CURDIR)/dist VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) $(GO) test -count=1 -timeout 1h -run 'TestPackages|TestUpgradeAndBack' -v ./e2e/upgrade

conformance: $(if $(CORPUS),build reference,native) ## ansible-core's own integration targets (root; CORE=2.22 TARGETS="a b"); with CORPUS=DIR recorded cases
	@set -f; CORE="$(CORE)" scripts/conformance.sh "$(CORPUS)" $(TARGETS)

.PHONY: conformance-newest
conformance-newest: ## make conformance with the newest ansible-core
	@$(MAKE) --no-print-directory conformance CORE=latest

.PHONY: fast-paths
fast-paths: native test-needs ## generated plays with fast paths and undo on and off (root; SEED=n PLAYS=n)
	@VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) VOLANT_TEST_COLLECTIONS=$(CACHE)/collections scripts/isolate.sh $(GO) test -trimpath ./e2e/diff -run TestFastPathsChangeNothing -count=1 -timeout 0 -v \
		-fastpaths.seed $(or $(SEED),1) -fastpaths.plays $(or $(PLAYS),2000)

.PHONY: collections
collections: native ## integration targets of community.general, ansible.posix and community.crypto (root; COLLECTIONS="DIR..." TARGETS="a b")
	@scripts/collection_targets.sh --targets "$(TARGETS)" $(COLLECTIONS)

cover: ## make test with coverage, end-to-end tests included; the report is dist/cover.html
	@scripts/cover.sh $(MAKE) --no-print-directory test FULL=1
	$(GO) tool cover -html=$(CACHE)/results/cover.out -o dist/cover.html

needs:
	@scripts/needs.sh

reference: ## install ansible-core into a virtual environment under .cache
	@scripts/reference.sh $(REFERENCE)

clean: ## remove build output
	rm -rf bin dist cmd/volant/agents

include bench/Makefile

# describe TARGETS: prints the descriptions of the targets that match a regular expression.
define describe
awk -F ':.*## ' '/^($(1)):.*## /{printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
endef

help: ## the common targets
	@echo Build; $(call describe,build|native|install|uninstall|dist|clean)
	@echo Test; $(call describe,test|test-system|test-release|race|lint|golden|cover)
	@echo Other; $(call describe,demo|bench|help-all)

help-all: ## every target, including the slow checks and the other benchmarks
	@$(call describe,[a-z0-9-]+)
