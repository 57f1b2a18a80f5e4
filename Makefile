# Volant: make help lists what can be done. Everything installs its own needs,
# and says what is missing where it cannot.
SHELL := /bin/bash
GO ?= go
$(if $(word 2,$(CURDIR)),$(error the path of the checkout must not contain a space))
ifndef VERSION
VERSION := $(shell scripts/version.sh)
endif
LDFLAGS := -s -w -X volant/wire.Build=$(VERSION) -X main.version=$(VERSION)
# One set of flags lets all targets share the build cache. Go's compiler and linker otherwise spend up to a third of their time collecting
# garbage; -toolexec changes neither their output nor the settings of the tests. The programs are stripped, so the compiler omits DWARF.
TOOLEXEC := '-toolexec=/usr/bin/env GOGC=400 GOMEMLIMIT=2GiB'
export GOFLAGS := $(strip $(TOOLEXEC) -gcflags=all=-dwarf=false -trimpath -buildvcs=false $(shell $(GO) env GOFLAGS 2>/dev/null))
export CGO_ENABLED := 0
BUILD := CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '$(LDFLAGS)'
# make dist adds arm, the agent for ARMv6 and newer 32-bit processors.
AGENTS := amd64 arm64
BIN := bin
CACHE := $(CURDIR)/.cache
# ansible-core, the reference and the source of the Python modules.
REFERENCE := $(CACHE)/reference
T ?= 30s
PKG ?= ./...
# Only the command line sets this, since some systems have a NAME in the environment.
NAME :=

.PHONY: build native every-agent demo test test-system test-release explore check test-needs ci-needs system-needs race lint lint-tools fuzz
.PHONY: golden cost-baseline docs install uninstall dist image conformance cover needs reference clean bench help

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

native: needs ## like build, with only this machine's agent and without volant-corpus
	$(call programs,$(shell $(GO) env GOARCH))

every-agent: needs ## like native, with all release agents: amd64, arm64 and arm
	$(call programs,$(sort $(AGENTS) arm))

demo: needs ## show a first run, a converged run, a plan and an undo on temporary hosts
	$(BUILD) -tags release -o $(BIN)/ ./cmd/volant-lab
	@DEMO_BUILD=1 scripts/demo.sh

test: ## the quick tests, in under 10 minutes, and all that cover your changes; passes without root (FULL=1 runs every package and conformance)
	@$(MAKE) --no-print-directory --jobs=2 native test-needs
	@scripts/isolate.sh scripts/test.sh default $(if $(FULL),conformance)

test-system: system-needs native ## OpenSSH, sudo, systemd hosts, rollouts, a cloud inventory, Prometheus, PostgreSQL, the race detector, the newest ansible-core (root)
	@scripts/isolate.sh scripts/test.sh hosts newest postgres portable race

test-release: ## the gate of a release: the fixed suites and seeds that CI leaves out; resumes where it stopped (root; STEPS="diff" selects steps)
	@scripts/test-release.sh $(STEPS)

explore: system-needs ## long runs with new seeds, and fuzzing; a seed that fails joins test-release (root; STEPS="madeup" selects steps)
	@scripts/explore.sh $(STEPS)

check: ## one slow check, such as a step of test-release (NAME=diff); without NAME it lists them
	@scripts/check.sh $(NAME)

test-needs: reference
	@scripts/packages.sh python test $(if $(FULL)$(filter controller/server/% e2e/browser/%,$(shell scripts/changed.sh)),browser)
	@scripts/collections.sh $(REFERENCE) $(CACHE)/collections

ci-needs: test-needs
	@test "$$(id -u)" = 0 || { echo "volant: systemd hosts need root; make test does not" >&2; exit 1; }
	@scripts/packages.sh browser system
	@scripts/axe.sh $(CACHE)/axe
	@scripts/site.sh tools
	@scripts/reference.sh $(CACHE)/cloud "" 'moto[ec2]==5.2.7' boto3==1.45.12 flask==3.1.3 flask-cors==6.1.0
	@scripts/collections.sh $(CACHE)/cloud $(CACHE)/cloud/collections amazon/aws community/proxmox hetzner/hcloud

system-needs: ci-needs
	@scripts/packages.sh services image podman
	@scripts/reference.sh $(CACHE)/newest latest
	@scripts/reference.sh $(CACHE)/core-2.16 2.16

race: native test-needs ## the tests of make test FULL=1 under the race detector (PKG=./wire/... for some)
	@scripts/packages.sh browser
	CGO_ENABLED=1 VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) VOLANT_TEST_COLLECTIONS=$(CACHE)/collections \
		scripts/isolate.sh $(GO) test -race -trimpath -count=1 -timeout 1h $(PKG)

lint: reference ## gofmt, shellcheck, golangci-lint, ruff, mypy and actionlint, which it installs
	@scripts/packages.sh lint
	@scripts/lint.sh

lint-tools: reference ## only install the linters, in .cache/tools
	@scripts/packages.sh lint
	@scripts/lint.sh tools

fuzz: ## every fuzz target, for T each (make fuzz T=10m)
	@scripts/fuzz.sh $(T)

golden: ## regenerate the golden files; review the diff
	$(GO) test ./controller/project/lang/compile -update
	$(GO) test $$(git grep -l 'flag.Bool("update"' -- cmd e2e/cmd bootstrap | xargs -n 1 dirname | sort -u | sed 's,^,./,') -run 'Document$$' -update

cost-baseline: system-needs native ## count allocations, system calls, round trips and processes again for e2e/cost (root); review the diff
	@VOLANT_SYSTEMD_LAB=1 VOLANT_BIN=$(CURDIR)/bin VOLANT_ANSIBLE_CORE=$(REFERENCE) VOLANT_TEST_COLLECTIONS=$(CACHE)/collections scripts/isolate.sh $(GO) test -trimpath ./e2e/cost -count=1 -update

docs: build ## the manual as a site in dist/html, and the man pages in dist/man
	scripts/site.sh build dist/html
	@for program in volant volant-agent volant-lab volant-corpus; do bin/$$program manual --man dist/man || exit 1; done

PREFIX ?= /usr/local

# sudo may know no Go: then what was built before is installed.
install: $(if $(shell command -v $(GO)),build) ## install volant, its manual, man pages and completions under PREFIX (/usr/local)
	@test -x bin/volant || scripts/needs.sh
	@$(if $(shell command -v $(GO)),scripts/site.sh build dist/html || echo "volant: the manual's site was not built; installing the rest" >&2)
	SITE=$$(ls -d dist/html 2>/dev/null) scripts/install.sh bin/volant $(DESTDIR)$(PREFIX) $(PREFIX)/

uninstall: ## remove the installed files from PREFIX
	scripts/install.sh --remove $(DESTDIR)$(PREFIX)

# Only the command line sets this.
PLATFORMS := linux/amd64 linux/arm64 darwin/amd64 darwin/arm64

dist: needs ## packages, bills of materials and checksums in dist/ (PLATFORMS=linux/amd64 for one system; SIGNING_KEY=FILE signs them)
	@scripts/dist.sh $(VERSION) $(PLATFORMS)

image: every-agent ## the container image for this machine's architecture, as an OCI archive in dist/ (root)
	@scripts/packages.sh image
	@scripts/image/build.sh $(BIN)/volant $(VERSION) dist/volant-$(VERSION)-linux-$$($(GO) env GOARCH).oci.tar

conformance: $(if $(CORPUS),build reference,native) ## ansible-core's own integration targets (root; CORE=2.22 TARGETS="a b"); with CORPUS=DIR recorded cases
	@set -f; CORE="$(CORE)" scripts/conformance.sh "$(CORPUS)" $(TARGETS)

cover: ## make test with coverage, end-to-end tests included; the report is dist/cover.html
	@scripts/cover.sh $(MAKE) --no-print-directory test FULL=1
	$(GO) tool cover -html=$(CACHE)/results/cover.out -o dist/cover.html

needs:
	@scripts/needs.sh

reference: ## install ansible-core into a virtual environment under .cache
	@scripts/reference.sh $(REFERENCE)

clean: ## remove build output
	rm -rf bin dist cmd/volant/agents

bench: ## whole runs beside ansible-core on two systemd hosts (root); NAME=fleet selects another benchmark, and NAME=list lists them
	@bench/bench.sh $(NAME)

help: ## this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## /{printf "  %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
