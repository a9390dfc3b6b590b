# Everything that is done often. `make help` lists it.

VERSION := $(shell sed -n 's/^const Release = "\(.*\)"/\1/p' cli/internal/program/build/build.go)
COMMIT := $(shell git rev-parse HEAD 2>/dev/null)
PACKAGE := github.com/tidelock-raft/tidelock
LDFLAGS := -s -w -X $(PACKAGE)/cli/internal/program/build.version=$(VERSION) \
	-X $(PACKAGE)/cli/internal/program/build.commit=$(COMMIT)
LINKS := raft-node raft-client
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.10.0
NFPM := github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2
RELEASED := 68d9779 2e7144e b96e3fc 49ae6d1 9f3c3eb 77866e8 62a67c0 632c112 6289869 e4f414d
RELEASED_DATA := cli/internal/lab/e2e/testdata/released
TARGETS := $(foreach os,linux darwin windows,$(os)/amd64 $(os)/arm64)
IMAGE := tidelock
DIST := dist
PREFIX ?= /usr/local

# Programs and tests share compiled packages only if all have these flags; .ci/flags repeats
# them. The linker would drop DWARF anyway. Flags of the caller come last, and so take effect.
export GOFLAGS := -trimpath -gcflags=all=-dwarf=false $(GOFLAGS)
# No test asks the host for the role of an instance.
export AWS_EC2_METADATA_DISABLED := true

# make lint runs vet. That of go test has other options, so it would analyse all dependencies again.
GOTEST := go test -count=1 -vet=off
TAGS := redis,monitoring,sdk,released,setup

.DEFAULT_GOAL := build
.PHONY: race-compile $(shell sed -n 's/^\([a-z0-9-]*\):.*\#\# .*/\1/p' Makefile)

##@ Build and run

build: ## build tidelock, and its links raft-node and raft-client (the default)
	CGO_ENABLED=0 go build -trimpath -ldflags '$(LDFLAGS)' -o . ./cli/tidelock
	for link in $(LINKS); do ln -sf tidelock $$link || exit; done

# Under sudo it installs what make has built: root often lacks Go, and would own the files.
install: $(if $(SUDO_USER),,build) ## install the binary and its links in PREFIX/bin: PREFIX=/usr/local DESTDIR=
	@cli/packaging/install.sh '$(PREFIX)' '$(DESTDIR)'

demo: build ## write and read on the running cluster; without one, also kill the leader of a fresh cluster
	examples/demo.sh

cluster: build ## start nodes and a gateway in the background, with their files in ./cluster: NODES=3
	./tidelock up $(if $(NODES),--nodes $(NODES),$(if $(wildcard cluster/node1 cluster/up.json),,--nodes 3))

status: ## show the nodes of `make cluster`
	./tidelock up status

logs: ## print the logs of the nodes of `make cluster`, and what follows
	./tidelock up logs --follow

stop: ## stop the nodes of `make cluster`; their data stays
	./tidelock down

shop: build ## run examples/shop, with its page and its worker; needs npm, tsc, esbuild and pip
	rm -rf $(DIST)/shop
	transport/sdk/pack.sh $(DIST)/shop $(VERSION)
	PATH='$(CURDIR)':"$$PATH" examples/shop/start.sh $(DIST)/shop

docker: ## build the image, without a registry: IMAGE=tidelock
	cli/packaging/image.sh $(IMAGE) . '$(LDFLAGS)'

clean: ## remove the binary and its links
	rm -f tidelock $(LINKS)

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / { printf "%s%s:\n", n++ ? "\n" : "", substr($$0, 5) } \
		/^[a-z0-9-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Test a change

# The packages with quick tests. Those of LAB run whole nodes or machines, and take minutes.
QUICK = go list ./... | grep -vxF "$$(awk '/^[a-z]/ && $$2 == "all" { print "$(PACKAGE)/" $$1 }' .ci/slow)"
LAB := ^$(PACKAGE)/((cli/internal/lab|plugins/server/sim)(/.*)?|plugins/server(/servertest)?|scripting/internal/behaviour)$$

test: ## run the quick tests; Go skips the packages that have not changed
	.ci/test quick $$($(QUICK) | grep -vE '$(LAB)')

test-lab: ## run the quick tests of whole nodes and machines: the lab, the simulators, the server, scripts
	.ci/test quick $$($(QUICK) | grep -E '$(LAB)')

lint: ## gofmt, go vet, staticcheck
	@unformatted=$$(gofmt -l .); test -z "$$unformatted" || { echo "gofmt: $$unformatted"; exit 1; }
	go vet -tags $(TAGS) ./...
	go run $(STATICCHECK) -tags setup ./...

test-slow: ## run the slow tests that .ci/slow lists: WITHOUT=directory of a package SHARE=1/3
	.ci/test slow $$(awk '/^[a-z]/ && $$1 != "$(WITHOUT)" { print "./" $$1 }' .ci/slow | sort -u)

test-all: ## run the tests of test, test-lab and test-slow
	.ci/test all ./...

# Packages whose tests run on one goroutine although .ci/concurrent lists them, or start other programs.
NO_RACE := plugins/server/sim|machinesim|capacitysim|rostersim|scripting/(lua|luatest|internal/(behaviour|luagen|redislib))
NO_RACE := $(NO_RACE)|core/(raft|internal/tidy)|cli/internal/lab/e2e|cli/internal/cmd/plugins|examples|tidelock/scripting
RACE = $$(.ci/concurrent | grep -vE '/($(NO_RACE)$(if $(WITHOUT),|$(WITHOUT)))$$' | grep -E '/($(or $(IN),.*))$$')

race: ## run the tests with concurrency under the race detector, but for those of whole programs: IN=regexp WITHOUT=regexp
	.ci/test race $(RACE)
	$(if $(IN),,.ci/test race -run BesideApply ./scripting/internal/behaviour)

# Compiles what make race needs, and runs nothing.
race-compile:
	.ci/test race-compile $(RACE) $(if $(IN),,./scripting/internal/behaviour)

e2e: ## run the tests that start real processes
	.ci/test all ./cli/internal/lab/e2e

test-setup: ## run the jobs of docs/operate in the recommended set-up; needs user namespaces: JOB=name
	.ci/test all -tags setup -parallel 4 -timeout 120m -run 'TestRecommendedSetup/$(if $(JOB),^($(JOB))$$)' ./cli/internal/lab/e2e

test-replace-all: ## replace all hosts of the recommended set-up unattended, at full size; takes 20 minutes
	E2E_FULL_SIZE=1 $(GOTEST) -tags setup -count=1 -v -timeout 45m -run 'TestRecommendedSetup/^replace-all$$' ./cli/internal/lab/e2e

test-up: build ## type the commands of a first day, on the default ports of a network namespace
	cli/internal/cmd/up/test.sh

ui: build ## test the page at /ui in Debian's chromium: SHOTS=directory for screenshots
	@command -v chromium >/dev/null || { echo 'chromium is not installed'; exit 1; }
	cd cli/internal/lab/uitest && go test -tags ui -count=1 -v . -args -shots '$(abspath $(SHOTS))'

ui-lint: ## check the types of the page at /ui, and lint it; needs tsc and eslint
	cli/internal/lab/uitest/lint.sh

sdk-lint: ## lint the code in Python and TypeScript, and check its types; .ci/run names what it needs
	transport/sdk/test.sh

test-sdk: ## lint, pack, install and test the Python and JavaScript packages; .ci/run names what it needs
	transport/sdk/test.sh $(lastword $(RELEASED))

test-redis: ## compare replies with redis-server, run Redis clients and job queues; .ci/run names the packages
	$(GOTEST) -timeout 15m -v -tags redis ./cli/internal/lab/rediscompare
	$(GOTEST) -tags redis -run GuidesToRedis ./cli/internal/lab/e2e

differential: PROGRAMS = 20000
differential: ## compare random programs with Debian's lua5.1: SEED=first PROGRAMS=number
	@command -v lua5.1 >/dev/null || { echo 'lua5.1 is not installed'; exit 1; }
	GOGC=400 $(GOTEST) -timeout 60m -run EqualsRealLua ./scripting/lua -args \
		-lua "$$(command -v lua5.1)" -first $(or $(SEED),0) -programs $(PROGRAMS)
	$(GOTEST) -timeout 60m -run EqualsRealLua ./scripting/internal/sandbox -args \
		-lua "$$(command -v lua5.1)" -first $(or $(SEED),0) -programs $$(($(PROGRAMS) / 20))

arm64: ## compare results, prices and states of scripts with amd64, on an emulated processor
	CGO_ENABLED=0 GOARCH=arm64 $(GOTEST) -timeout 60m -exec qemu-aarch64-static \
		-run 'NeverChange|EveryArchitectureAgrees' ./scripting/lua ./scripting/internal/language \
		./scripting/internal/behaviour ./scripting/internal/libraries

sim: ## run simulated clusters under all checkers: SEED=first SEEDS=number
	$(GOTEST) -timeout 60m -run TestSeeds ./plugins/server/sim -args \
		-sim.once -sim.first $(or $(SEED),1) -sim.seeds $(or $(SEEDS),100)

sim-machines: ## simulate many machines, moves and revocations with faults: SEED=first SEEDS=number LOG=1
	cd plugins/server/sim/internal/machinesim && $(GOTEST) -timeout 60m -v \
		-run 'TestSeeds$(if $(LOG),,|TestPowerCut)' -args -sim.stride 1 \
		-sim.first $(or $(SEED),1) -sim.seeds $(or $(SEEDS),200) $(if $(LOG),-sim.log)

sim-capacity: ## simulate nodes that run out of memory and disk: SEED=first SEEDS=number TIGHT=1 LOG=1
	cd plugins/server/sim/internal/capacitysim && $(GOTEST) -timeout 60m -v -run 'TestSeeds$$' -args \
		-sim.first $(or $(SEED),1) -sim.seeds $(or $(SEEDS),200) $(if $(TIGHT),-sim.tight) $(if $(LOG),-sim.log)

sim-roster: ## simulate joins, promotions and exchanges of voters with faults: SEED=first SEEDS=number LOG=1
	cd plugins/server/sim/internal/rostersim && $(GOTEST) -timeout 60m -v -run 'TestSeeds$$' -args \
		-sim.first $(or $(SEED),1) -sim.seeds $(or $(SEEDS),200) $(if $(LOG),-sim.log)

sim-deploys: ## push, roll back and restore tenants against a model of their rows: SEED=first SEEDS=number
	cd cli/internal/lab/deploys && $(GOTEST) -timeout 60m -v -run '^TestDeploysAgainstAModel$$' -args \
		-deploys.first $(or $(SEED),1) -deploys.seeds $(or $(SEEDS),200)

whole: ## run whole nodes with drawn loads and faults: SEED=first SEEDS=number WITH=parts WITHOUT=parts ONLY=parts LOG=1
	cd cli/internal/lab/whole && $(GOTEST) -timeout 180m -run '^TestSeeds$$' -args \
		-whole.first $(or $(SEED),1) -whole.seeds $(or $(SEEDS),100) -whole.with '$(WITH)' \
		-whole.without '$(WITHOUT)' -whole.only '$(ONLY)' $(if $(LOG),-whole.log)

mutants: ## break production code on purpose, see the tests notice: RUN=regexp IN=package SEEDS=number
	go run ./cli/internal/lab/mutants -run '$(RUN)' -package '$(IN)' -seeds $(or $(SEEDS),100)

chaos: ## five real nodes, everything breaks; with Go clients, Redis clients, all APIs, machines, small disks: FOR=10m SEED=number
	go run ./cli/internal/lab/chaos -for $(or $(FOR),10m) -seed $(or $(SEED),0)
	go run ./cli/internal/lab/chaos -redis -for $(or $(FOR),10m) -seed $(or $(SEED),0)
	go run ./cli/internal/lab/chaos -rules -for $(or $(FOR),10m) -seed $(or $(SEED),0)
	go run ./cli/internal/lab/chaos -machines -for $(or $(FOR),10m) -seed $(or $(SEED),0)
	go run ./cli/internal/lab/chaos -disks -for $(or $(FOR),10m) -seed $(or $(SEED),0)

test-sync: build ## let the device under a node's log fail and hang, with both kinds of sync; needs root
	persist/wal/devices.sh '$(CURDIR)/tidelock'

monitoring: ## test the alert rules and the dashboard with Debian's prometheus and promtool
	@command -v promtool >/dev/null || { echo 'prometheus is not installed'; exit 1; }
	promtool check config examples/monitoring/prometheus.yml
	promtool test rules examples/monitoring/alerts_test.yml
	$(GOTEST) -tags monitoring -v -run TestPrometheus ./cli/internal/lab/e2e

##@ Release and measure

release: ## build archives, .deb, .rpm, wheel, npm tarball and checksums: TARGETS='linux/amd64 …' DIST=dist
	VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' NFPM=$(NFPM) cli/packaging/release.sh '$(DIST)' $(TARGETS)

api: ## compare the Go API that the last release has promised with this code: VERBOSE=1
	.ci/api $(lastword $(RELEASED))

released: build ## open the data of each released version, and repeat its requests: RELEASED=commits
	$(RELEASED_DATA)/check-all.sh . $(RELEASED)
	$(GOTEST) -tags released ./cli/internal/lab/e2e/readers

compatible: ## run the guides, scripts and package tests of the last release on this code: RELEASE=commit RUN=regexp RECORD=1
	.ci/compatible $(RELEASE)

upgrade: ## upgrade a cluster from the last release under 16 clients, and take it back: PARTS=
	.ci/upgrade $(lastword $(RELEASED)) $(or $(PARTS),wal:tcp pebble:grpc bbolt:http)
	.ci/upgrade-discovery $(lastword $(RELEASED))

test-install: ## type the README in a clone of the last commit; install its clients, and it as a module
	cli/packaging/clone_test.sh
	cli/packaging/module_test.sh

test-package: ## install and run the .deb in a new Debian root with systemd, also over the last release; needs root
	cli/packaging/test.sh $(lastword $(RELEASED))

test-docker: ## run docker-compose.yml through failures, a partition and a rolling upgrade
	examples/docker/test.sh $(lastword $(RELEASED))

soak: build ## run examples/shop in three containers, under load and an operator's events: FOR=75m DIR=/var/tmp
	go run ./cli/internal/lab/soak -for $(or $(FOR),75m) -dir $(or $(DIR),/var/tmp)

vuln: ## look for known vulnerabilities in dependencies; needs access to vuln.go.dev
	go run $(GOVULNCHECK) ./...

compatible compare-release measure: RELEASE = $(lastword $(RELEASED))
BEFORE = $(if $(wildcard $(RELEASE)/.),$(abspath $(RELEASE)),$(RELEASE))

compare-release: ## fail if a load is 5 % slower than in RELEASE=commit or directory: ROWS=with,commas PAIRS=7 FLAGS=
	cd cli/internal/lab/compare && go run . release -rows '$(ROWS)' -pairs $(or $(PAIRS),7) -dir $(or $(DIR),/var/tmp) \
		-before '$(BEFORE)' $(FLAGS)

measure: $(if $(WHAT),build) ## run a measurement; without WHAT=name, list them
	@$(MAKE) --no-print-directory -f cli/internal/lab/measure.mk $(or $(WHAT),help) BEFORE='$(BEFORE)'

prices: ## measure the time of a step and the memory of a byte on the worst inputs, and bulk operations on a million rows: RUN=regexp FROM=language
	go test -run '^$$' -bench Prices -benchtime 1x -timeout 30m ./scripting/internal/language -args \
		-entries '$(RUN)' -language $(or $(FROM),0)
	go test -run '^$$' -bench '^BenchmarkBulk$$' -benchtime 1x -timeout 30m ./scripting -args -bulk '$(RUN)'

churn: ## add, kill, replace, move and remove nodes under 64 clients, and measure: HOLD=3s of calm
	go run ./cli/internal/lab/churn -hold $(or $(HOLD),3s)
