# Meridian. `make help` lists the targets.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := build
MAKEFLAGS += --no-builtin-rules

GO       ?= go
FUZZTIME ?= 12s
VERSION  ?= $(shell packaging/version)
LDFLAGS   = -s -w -buildid= -X main.version=$(VERSION)
TOOLS    := bin/tools
PREFIX   ?= /usr/local
DESTDIR  ?=
BINARY   ?= bin/meridian
ARCHS    ?= amd64 arm64
DIST     ?= dist

# The CPU profile with which package optimizes its binaries. PGO=off saves compiling every package again.
PGO      ?= packaging/meridian.pgo

# With a number in SAMPLE, disaster, e2e-worlds, race and simulate run one fifth of their slow cases, and
# disaster shortens its times. Any five consecutive numbers cover all cases, except that race also takes
# only a third of its packages, and needs fifteen.
SAMPLE   ?=

# With LONG=1, as in check, unit and test also run the long simulations and the load tests.
LONG     ?=

PROVIDER_SYSTEMS ?= linux darwin windows
PROVIDER_PLATFORMS ?= $(foreach system,$(PROVIDER_SYSTEMS),$(addprefix $(system)_,$(ARCHS)))

# All targets use the same compiler settings, so that they share the build cache, even
# between clones. No target keeps DWARF data, so none is generated. GOGC lets the compiler
# trade memory for time, and nice keeps it from starving running tests. Neither changes the cache keys.
export CGO_ENABLED = 0
export GOFLAGS += -trimpath -gcflags=all=-dwarf=false '-toolexec=nice env GOGC=400'

# .ci/conda installs the test programs that Debian does not have.
export PATH := $(PATH):$(CURDIR)/bin/conda/bin

# Every package is in one of these two lists, or has a target of its own.
unit_packages = $$($(GO) list ./... | grep -v -e '^meridian/e2e')
e2e_packages  = $$($(GO) list ./e2e/... | grep -vxE 'meridian/e2e/(disaster|kubernetes|worlds)')

# These end-to-end packages use e2e/harness. They run together, and share one build and one limit of -parallel.
e2e_suites = meridian/e2e $(addprefix meridian/e2e/,access cli cluster dns gateway harness)

# The end-to-end tests of the three main jobs. e2e-jobs runs them, and e2e-rest skips them.
job_tests = ^(TestDelegateZone|TestDisableAndEnable|TestDrill|TestExternalDNSRecordedExchanges)$$

external_dns = sigs.k8s.io/external-dns@v0.21.0
external_dns_dir = $(TOOLS)/$(notdir $(external_dns))
e2e_flags = -count=1 -vet=off $(shuffle) -parallel=6 -timeout=45m

# Go does not cache the results of shuffled tests.
shuffle = $(if $(CI),-shuffle=on)

# The packages that match these regular expressions have no concurrency, so the race target skips them.
sequential  = admin/api cluster/intent.* cmd/meridian/zoneexport configs.* gateway/backend/breaker.*
sequential += gateway/(headers|wire/grpcwire|wire/urlpath) internal/(arch|autoscale|dnssec|licenses|network/dnswire.*|storage/secret)
sequential += internal/text/(calendar|duration|shorten|textfile/.*) node/(state/election|decide/application|declare/plans/(resource|scope))
sequential += routing routing/(forecast.*|geo/gen|geo/internal/compact|geo/rtt|steering)
race_packages = $$(grep -vxE $(sequential:%=-e 'meridian/%') <<< "$(unit_packages)" $(if $(SAMPLE),| awk '(NR + $(SAMPLE)) % 3 == 0'))

# The race detector leaves out the standard library's public-key arithmetic. When that is instrumented, TLS
# handshakes between nodes time out on a busy machine, and their retries make it even busier.
arithmetic = bigmod edwards25519/... mlkem nistec/fiat
race_flags = -race $(arithmetic:%='-gcflags=crypto/internal/fips140/%=-race=false -dwarf=false')

# Code that is not instrumented would call allocators that do not tell the race detector about reused memory.
race_env = CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc

# gotestsum prints each package when it ends, and repeats the output of failed tests at the end.
gotestsum = $(TOOLS)/gotestsum --format pkgname --format-hide-empty-pkg
go_test   = --raw-command -- $(GO) test -json

# This command compiles packages and their tests into the build cache, without linking.
compile = list -export -deps -test -f '{{/* no output */}}'

.PHONY: help build install package terraform-provider demo test check compile-provider compile-race lint fmt unit race
.PHONY: fuzz simulate worlds workloads exercises standby-worlds e2e e2e-jobs e2e-rest disaster e2e-worlds
.PHONY: playbook-worlds change-worlds e2e-kubernetes release pgo bench generate notices tools clean
.PHONY: need-go need-binary need-package need-lint need-race need-e2e need-e2e-kubernetes need-bench need-npm

help: ## list the targets
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/\1\t\2/p' $(MAKEFILE_LIST) | expand -t 16

build: need-go ## build bin/meridian, a static and reproducible binary
	@[ -x bin/meridian ] || echo 'compiling Meridian: two to five minutes on two cores the first time, and a few seconds after that'
	$(GO) build $(build_flags) -buildvcs=false -ldflags '$(LDFLAGS)' -o '$(BINARY)' ./cmd/meridian

release: ## like build, but with profile-guided optimization, as in the packages
	$(MAKE) -s build build_flags='-pgo=$(PGO)'

pgo: build ## record a new CPU profile for release and package; needs curl
	GO=$(GO) e2e/bench/pgo '$(BINARY)' packaging/meridian.pgo

# Under sudo, Go may not be on PATH. In that case, install the binary that is already
# built.
install: $(if $(shell command -v $(GO)),build,need-binary) ## install the binary, systemd unit, completions and manual pages in PREFIX (/usr/local)
	packaging/install bin/meridian bin/meridian '$(PREFIX)' '$(DESTDIR)'
	@[ -n '$(DESTDIR)' ] || echo 'installed under $(PREFIX); try "meridian demo", or begin with "meridian init"; before you first start the service, run: systemd-sysusers && systemctl daemon-reload && mkdir -p /etc/meridian'

package: need-package build ## build the Debian packages, archives, container image, Helm chart and Terraform provider in dist
	rm -rf '$(DIST)'
	for arch in $(ARCHS); do \
	  GOOS=linux GOARCH=$$arch $(MAKE) -s release BINARY='$(DIST)'/$$arch/meridian VERSION='$(VERSION)'; done
	$(MAKE) -s terraform-provider VERSION='$(VERSION)'
	GO=$(GO) packaging/package '$(VERSION)' bin/meridian '$(DIST)' $(ARCHS)

terraform-provider: need-package ## build only the Terraform provider in dist
	GO=$(GO) packaging/terraform/package '$(VERSION)' '$(DIST)' $(PROVIDER_PLATFORMS)

demo: build ## run three locations on loopback; needs only Go
	bin/meridian demo

test: unit e2e-jobs ## run the quick unit tests and the main end-to-end tests; needs only Go

# The end-to-end tests mostly wait. Work that has no real-time limits uses the CPU meanwhile.
check: need-lint need-race need-e2e $(TOOLS)/gotestsum ## run the linters and all tests except e2e-kubernetes, with a sample of the slowest
	@echo 'The sample of slow tests is SAMPLE=$(SAMPLE)'
	@.ci/stages idle:compile-race test idle:compile-provider,lint,simulate disaster e2e-rest e2e-worlds wait race fuzz

check: export LONG = 1

# The number of commits selects the sample, so a commit always gets the same one.
check: export SAMPLE := $(or $(SAMPLE),$(shell git rev-list --count HEAD 2>/dev/null),0)

# Inputs that once failed run as unit tests, so a short search for new ones is enough.
check: export FUZZTIME = 2s
check: export FUZZTARGETS = 5

compile-provider: need-go
	$(GO) -C packaging/terraform $(compile) ./...

compile-race: need-race
	$(race_env) $(GO) $(compile) $(race_flags) $(race_packages)

# These targets are CPU-bound, and finish sooner with less frequent garbage collection.
lint simulate worlds: export GOGC = 300

lint: need-lint $(TOOLS)/golangci-lint $(TOOLS)/biome ## check the Go code, the shell scripts and the JavaScript
	.ci/lint/shell
	$(TOOLS)/biome lint --error-on-warnings
	$(GO) mod verify >/dev/null
	$(TOOLS)/golangci-lint run --allow-parallel-runners ./...
	cd packaging/terraform && ../../$(TOOLS)/golangci-lint run --allow-parallel-runners ./...

fmt: $(TOOLS)/golangci-lint ## format the code with gofumpt
	$(TOOLS)/golangci-lint fmt ./...
	cd packaging/terraform && ../../$(TOOLS)/golangci-lint fmt ./...

# Many tests wait for nodes to notice something, so unit and race run four at a time,
# and start with the packages that wait longest.
unit_flags = -vet=off $(shuffle) -p=4 -parallel=4 -exec='$(CURDIR)/.ci/priority'
longest_first = meridian/node/nodetest/simulation meridian/cmd/meridian/demo

# race starts the integration tests later, so that they compete less with the simulations.
unit: longest_first += meridian/node/nodetest/integration
unit: need-go $(TOOLS)/gotestsum ## run the unit tests; LONG=1 adds the long ones
	@echo 'compiling and testing: with an empty build cache, the first results take a few minutes'
	$(gotestsum) --hide-summary=skipped $(go_test) $(unit_flags) -timeout=30m $(if $(filter 1,$(LONG)),,-short) $(longest_first) $(unit_packages)

# With the race detector, the tests of whole nodes can take 25 minutes on two slow cores.
race: need-race $(TOOLS)/gotestsum ## run the unit tests of concurrent code with the race detector
	$(race_env) $(gotestsum) --hide-summary=skipped $(go_test) $(race_flags) -short $(unit_flags) -timeout=45m $(longest_first) $(race_packages)

# Each seed runs in a process of its own, one for each core.
simulation = $(gotestsum) --format testname $(go_test) -count=1 -vet=off -timeout=0
node_simulation = ./node/nodetest/simulation

# Usage: $(call seeds,COUNT). Selects the seeds from 1 to COUNT, or the fifth of them that SAMPLE names.
seeds = $(if $(SAMPLE),-seed $$((1 + $(SAMPLE) % 5 * $1 / 5)) -seeds $$(($1 / 5)),-seeds $1)

simulate: need-go $(TOOLS)/gotestsum ## run both cluster simulations and the generated worlds with 200 seeds, 60 worlds with traffic, 30 exercises and 40 playbook runs
	$(simulation) -p=1 ./cluster $(node_simulation) -run '^(TestSimulation|TestWorlds)$$' $(call seeds,200)
	$(simulation) $(node_simulation) -run '^TestWorkloads$$' $(call seeds,20)
	$(simulation) $(node_simulation) -run '^TestExercises$$' $(call seeds,30)
	$(simulation) $(node_simulation) -run '^TestTransparent$$' $(call seeds,40)
	$(simulation) $(node_simulation) -run '^TestPlaybookWorlds$$' $(call seeds,40)

worlds: need-go $(TOOLS)/gotestsum ## run 5,000 generated worlds on fake time
	$(simulation) $(node_simulation) -run '^TestWorlds$$' $(call seeds,5000)

workloads: need-go $(TOOLS)/gotestsum ## run 500 generated worlds with traffic on fake time
	$(simulation) $(node_simulation) -run '^TestWorkloads$$' $(call seeds,500)

exercises: need-go $(TOOLS)/gotestsum ## run 500 generated worlds with a drill or a disabled location on fake time
	$(simulation) $(node_simulation) -run '^TestExercises$$' $(call seeds,500)

standby-worlds: need-go $(TOOLS)/gotestsum ## run 500 generated worlds with singleActive on fake time
	$(simulation) $(node_simulation) -run '^TestStandbyWorlds$$' $(call seeds,500)

playbook-worlds: need-go $(TOOLS)/gotestsum ## interrupt a playbook with every fault at every step, three times, on fake time
	$(simulation) $(node_simulation) -run '^TestPlaybookWorlds$$' $(call seeds,534)

change-worlds: need-go $(TOOLS)/gotestsum ## run 500 generated worlds with plan changes, and 200 good changes on noisy traffic
	$(simulation) $(node_simulation) -run '^TestChangeWorlds$$' $(call seeds,500)
	$(simulation) $(node_simulation) -run '^TestGoodChangesOnNoisyTraffic$$' -changes 200

fuzz: need-go ## run each fuzz target for FUZZTIME (12s)
	GO=$(GO) .ci/fuzz $(FUZZTIME) $(FUZZTARGETS)

e2e: e2e-jobs e2e-rest ## run e2e-jobs and e2e-rest

e2e-jobs: need-go $(TOOLS)/gotestsum ## test delegating a zone, disabling and enabling regions, running a drill, and the ExternalDNS provider
	$(gotestsum) --format testname $(go_test) $(e2e_flags) -run '$(job_tests)' ./e2e

e2e-rest: need-e2e $(TOOLS)/gotestsum ## run the other end-to-end tests, including those of the packages and the Terraform provider
	$(GO) -C packaging/terraform test -vet=off $(shuffle) ./...
	$(GO) $(compile) $(e2e_suites)
	E2E_SHARED=$$(mktemp -d); export E2E_SHARED E2E_SUITES=$(words $(e2e_suites)); trap 'rm -rf "$$E2E_SHARED"' EXIT; \
	  $(gotestsum) $(go_test) $(e2e_flags) -p=$$E2E_SUITES -skip '$(job_tests)' $(e2e_suites)
	$(gotestsum) $(go_test) $(e2e_flags) $$(grep -vx $(e2e_suites:%=-e %) <<< "$(e2e_packages)")

disaster: need-e2e $(TOOLS)/gotestsum ## run the disaster suite with default timing; needs root
	$(gotestsum) --format standard-verbose $(go_test) -count=1 -vet=off -timeout=90m ./e2e/disaster $(SAMPLE:%=-short -sample=%) $(TESTFLAGS)

e2e-worlds: need-e2e $(TOOLS)/gotestsum ## run generated worlds with real processes; needs root
	$(gotestsum) --format standard-verbose $(go_test) -count=1 -vet=off -timeout=30m ./e2e/worlds $(SAMPLE:%=-sample=%) $(TESTFLAGS)

# These tests have no network, so the modules of the driver's tests are downloaded first.
e2e-kubernetes: need-e2e-kubernetes $(external_dns_dir)/external-dns $(if $(MERIDIAN_BINARY),,build) ## test the Helm chart, the scaling driver and ExternalDNS on a real control plane; needs root
	$(GO) list -deps -test ./internal/autoscale/driver >/dev/null
	mkdir -p bin
	EXTERNAL_DNS='$(CURDIR)/$(external_dns_dir)' GO=$(GO) MERIDIAN_BINARY='$(abspath $(or $(MERIDIAN_BINARY),$(BINARY)))' $(GO) test -count=1 -vet=off -v -timeout=30m -artifacts -outputdir='$(CURDIR)/bin' ./e2e/kubernetes $(TESTFLAGS)

bench: need-bench build ## run the benchmarks of docs/reference/performance.md
	e2e/bench/run -rounds 5 -duration 300ms
	e2e/bench/size
	e2e/bench/gateway/run
	e2e/bench/gateway/run -workloads http -idle 8000
	e2e/bench/services
	e2e/bench/run -dnssec -rounds 5 -duration 500ms
	e2e/bench/run -flood -duration 10s
	e2e/bench/gateway/run -protected -rounds 15 -duration 300ms
	e2e/bench/l4/run -rounds 5 -duration 300ms
	e2e/bench/subscriptions
	e2e/bench/idle 10 30
	e2e/bench/idle-services

generate: need-npm ## regenerate the generated files
	$(GO) generate ./...
	UPDATE_GOLDEN=1 $(GO) test ./cmd/meridian -run TestCommandReference
	$(MAKE) notices

notices: need-go ## regenerate THIRD_PARTY_NOTICES
	$(GO) run ./internal/licenses

# Each tool is built when a target first needs it.
go_tools = golang.org/x/perf/cmd/benchstat github.com/golangci/golangci-lint/v2/cmd/golangci-lint gotest.tools/gotestsum
go_tool_files = $(addprefix $(TOOLS)/,$(notdir $(go_tools)))
tools: $(go_tool_files)
$(go_tool_files): internal/tools/go.mod internal/tools/go.sum | need-go
	GOBIN='$(CURDIR)/$(TOOLS)' $(GO) -C internal/tools install $(filter %/$(@F),$(go_tools))
	@touch $@

# Its module includes its Helm chart.
$(external_dns_dir)/external-dns: | need-go
	mkdir -p $(@D)
	ln -sfn "$$($(GO) env GOMODCACHE)/$(external_dns)/charts/external-dns" $(@D)/chart
	GOBIN='$(CURDIR)/$(@D)' $(GO) install -ldflags '-s -w' $(external_dns)

$(TOOLS)/biome: .ci/lint/package.json .ci/lint/package-lock.json | need-lint
	mkdir -p $(TOOLS)/npm
	cp $^ $(TOOLS)/npm
	npm ci --prefix $(TOOLS)/npm --prefer-offline --ignore-scripts --no-audit --no-fund
	ln -sf npm/node_modules/.bin/biome $@
	@touch $@

clean: ## remove bin, dist and cached test results
	rm -rf bin dist
	$(GO) clean -testcache

# The need-* targets check prerequisites, and name the missing ones.
need-go:
	@command -v $(GO) >/dev/null || { echo 'needs Go $(shell sed -n 's/^go //p' go.mod) or newer on PATH'; exit 1; }

need-binary:
	@[ -x bin/meridian ] || { echo 'neither Go on PATH nor bin/meridian: run "make" first'; exit 1; }

need-package: need-go
	@.ci/missing package

need-lint: need-go
	@.ci/missing lint

need-race: need-go
	@.ci/missing race

# A missing program is an error only with CI=true. Otherwise its tests are skipped.
need-e2e: need-go
	@.ci/missing e2e || [ "$${CI:-}" != true ]

need-e2e-kubernetes: need-go
	@[ "$$(id -u)" = 0 ] || { echo 'e2e-kubernetes: must run as root, to create network and mount namespaces'; exit 1; }
	@.ci/missing e2e-kubernetes
	@.ci/conda etcd=etcd helm=kubernetes-helm kubectl=kubernetes-client kube-{apiserver,controller-manager,scheduler}=kubernetes-server

need-bench: need-go
	@.ci/missing bench

need-npm: need-go
	@command -v npm >/dev/null || { echo 'generate: npm is missing: the location table is made from an npm package'; exit 1; }
