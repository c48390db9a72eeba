# Each target has one line of help: `make` prints them.

GO ?= go
# The version is in the source, so that an archive, a shallow clone and a plain `go build` give the same one.
VERSION := $(shell sed -n 's/^var version = "\([^"]*\)".*/\1/p' cmd/solovip/version.go)
GOLANGCI_LINT := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0

# Knobs: make fuzz FUZZTIME=1000000x, make sim SEEDS=100000, make test TESTFLAGS=-v, make test-more ONLY=Upgrade
FUZZTIME ?= 5000x
FUZZ ?= .
BENCH ?= .
SEEDS ?= 10000
TESTFLAGS ?=
ONLY ?=
LONGEST ?= 10
# A file in bin/times, whose tests `make test-more` leaves out.
WITHOUT ?=
SEARCHTIME ?= 60m
export CGO_ENABLED ?= 0

.DEFAULT_GOAL := help
.PHONY: help
help: ## list these targets
	@awk -F ':.*## ' '/^[a-z][a-z-]*:.*## / { printf "  %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: deps
deps: ## install the Debian packages that the tests need (as root; starts no server), and download a kernel and the Go modules
	@sh lab/deps.sh
	@sh lab/vm/kernel.sh || echo "deps: no kernel, so the tests in virtual machines are left out"
	@sh lab/ntpd.sh || echo "deps: no ntpd, so its tests are left out"
	@sh deploy/schemas.sh || echo "deps: no schemas, so the tests of the samples against them are left out"
	$(GO) mod download

# Without the tag a parser of Markdown, for manual pages that nobody makes, costs each start 10 ms.
.PHONY: build
build: ## build bin/solovip, one static binary
	$(GO) build -trimpath -tags urfave_cli_no_docs -ldflags '-X main.version=$(VERSION)' -o bin/solovip ./cmd/solovip

PACKAGE_VERSION := $(VERSION)
ARCHES ?= amd64 arm64 arm7
DIST ?= dist
NFPM := github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
INSTALL_NFPM = GOBIN=$(CURDIR)/bin $(GO) install -trimpath $(NFPM)
# With -trimpath this shares Go's build cache with the program. Only the few packages that its tag changes are compiled again.
DOCUMENT = $(GO) run -trimpath ./cmd/solovip

# The same source gives the same packages, byte for byte, with or without git: nothing in them has the time or the place
# of the build. Their files have the date of the last release.
.PHONY: package
package release: export SOURCE_DATE_EPOCH ?= $(shell date -u +%s -d $(lastword $(shell tail -n 1 RELEASES)))
package: ## build .deb and .rpm packages of solovip and solovip-keepalived for ARCHES (amd64 arm64 arm7) in DIST (dist)
	rm -rf $(DIST) && mkdir -p $(DIST)
	$(DOCUMENT) manual | gzip -9n >$(DIST)/solovip.8.gz
	$(DOCUMENT) manual-conf docs/reference/configuration.md | gzip -9n >$(DIST)/solovip.conf.5.gz
	$(DOCUMENT) fish >$(DIST)/solovip.fish
	gzip -9n <CHANGELOG.md >$(DIST)/changelog.gz
	sh deploy/package/documents.sh $(DIST)/doc
	chmod -R u=rwX,go=rX $(DIST)/doc && find $(DIST)/doc -exec touch -d @$(SOURCE_DATE_EPOCH) {} +
	$(INSTALL_NFPM)
	for arch in $(ARCHES); do \
	  mkdir $(DIST)/$$arch && GOARCH=$${arch%7} GOARM=7 $(GO) build -trimpath -buildvcs=false -tags urfave_cli_no_docs \
	    -ldflags '-s -w -X main.version=$(PACKAGE_VERSION)' -o $(DIST)/$$arch/solovip ./cmd/solovip || exit 1; \
	  for kind in deb rpm; do \
	    DIST=$(DIST) ARCH=$$arch VERSION=$(PACKAGE_VERSION) bin/nfpm package -f deploy/package/nfpm.yaml -p $$kind -t $(DIST) || exit 1; \
	  done; \
	done
	DIST=$(DIST) VERSION=$(PACKAGE_VERSION) bin/nfpm package -f deploy/package/keepalived/nfpm.yaml -p deb -t $(DIST)
	if command -v rpmbuild >/dev/null; then \
	  rpmbuild --quiet -bb -D 'package_version $(PACKAGE_VERSION)' -D '_sourcedir $(CURDIR)' -D '_topdir $(abspath $(DIST))/rpmbuild' \
	    deploy/package/keepalived/rpm.spec && mv $(DIST)/rpmbuild/RPMS/noarch/*.rpm $(DIST) && rm -r $(DIST)/rpmbuild; \
	else echo "package: the .rpm of solovip-keepalived is left out: it needs rpmbuild (Debian: rpm, Red Hat: rpm-build)" >&2; fi

.PHONY: host-package
host-package: ARCHES = $(patsubst arm,arm7,$(shell $(GO) env GOHOSTARCH))
host-package: package ## build the packages for this host's architecture only

CYCLONEDX := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.9.0

# SIGNING_KEY names a secret key in gpg's keyring, best by its fingerprint.
SIGNING_KEY ?=

.PHONY: release
release: ## build the packages, tar files, images, a bill of materials and checksums; with SIGNING_KEY also a signature and an apt repository
	SIGNING_KEY='$(SIGNING_KEY)' sh deploy/release/prerequisites.sh
	$(MAKE) package
	for arch in $(ARCHES); do sh deploy/release/archive.sh $(DIST) $(PACKAGE_VERSION) $$arch || exit 1; done
	for arch in $(filter amd64 arm64,$(ARCHES)); do sh deploy/release/image.sh $(DIST) $(PACKAGE_VERSION) $$arch || exit 1; done
	$(GO) run $(CYCLONEDX) app -json -main cmd/solovip -output $(DIST)/solovip.cdx.json .
ifneq ($(SIGNING_KEY),)
	sh deploy/release/repository.sh $(DIST) $(PACKAGE_VERSION) '$(SIGNING_KEY)'
	gpg --armor --output $(DIST)/solovip-key.asc --export '$(SIGNING_KEY)'
endif
	cd $(DIST) && sha256sum *.deb *.rpm *.tar.gz *.cdx.json >SHA256SUMS
ifneq ($(SIGNING_KEY),)
	gpg --local-user '$(SIGNING_KEY)' --armor --detach-sign $(DIST)/SHA256SUMS
else
	@echo "release: SIGNING_KEY is not set, so the checksums are unsigned and there is no apt repository" >&2
endif

GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.10.0
VULNDB ?= https://vuln.go.dev

.PHONY: vuln
vuln: ## check the dependencies and the Go version for known vulnerabilities; VULNDB=file:///DIR uses a local database
	$(GO) run $(GOVULNCHECK) -db $(VULNDB) ./...

# internal/testing/tiers/tiers.txt says which test runs in which target. With -trimpath the tests, and the programs
# that they build, share Go's build cache with `make build`. A test that calls make must not inherit this one's flags.
TIERS = MAKEFLAGS= GOFLAGS="$$GOFLAGS -trimpath" $(GO) run ./internal/testing/tiers -only '$(ONLY)' -longest $(LONGEST) -times bin/times/$@.txt

.PHONY: quick
quick: ## run the unit tests of the core packages; needs neither root nor extra software
	$(TIERS) quick $(TESTFLAGS)

# The Debian packages that `make test` runs. Go downloads the modules that it compiles.
MAIN_DEPS := iproute2 keepalived nftables nginx-light util-linux

.PHONY: test
test: ## run the quick tests, then test failover on real daemons; as root it installs what they need, otherwise it lists what it skips
	@sh lab/deps.sh $(MAIN_DEPS)
	@$(TIERS) test $(TESTFLAGS)

.PHONY: test-more
test-more: deps ## run the CI tests: all unit tests, packages, upgrades, most end-to-end tests and planted bugs; needs root and the git history
	@$(TIERS) -without '$(WITHOUT)' more $(TESTFLAGS)

.PHONY: test-all
test-all: deps lint api ## run everything that a release must pass: lint, api and all tests
	sh lab/outside.sh
	@$(TIERS) all $(TESTFLAGS)

.PHONY: search
search: deps ## hunt for new bugs: every end-to-end variant, a node and unit tests on arm64, lintian, new random seeds for SEARCHTIME (60m), and `make shake` on ten tests
	sh lab/vm/kernel.sh oldest
	sh lab/vm/kernel.sh arm64
	@$(TIERS) -budget $(SEARCHTIME) search $(TESTFLAGS)
	@$(SHAKE) -only '$(or $(ONLY),$(REAL_CLOCKS))' -sample 10 -rounds 3 shake $(TESTFLAGS)

BASE ?= HEAD~1
ROUNDS ?= 10
# The packages from which `make search` draws the tests that it shakes.
REAL_CLOCKS := ^(lab/stories|fencing/guard|daemon/guardian|daemon/mesh|vrrp/speaker|checks/runner)[[:space:]]
# The pauses get a fresh seed unless the command line names one.
SHAKE = $(TIERS) $(if $(filter command line,$(origin SEED)),-seed $(SEED))

.PHONY: shake
shake: deps ## find flaky tests: run those changed since BASE (HEAD~1), or those in ONLY, ROUNDS (10) times under CPU load with random pauses
	@$(SHAKE) $(if $(ONLY),,-base '$(BASE)') -rounds $(ROUNDS) shake $(TESTFLAGS)

.PHONY: race
race: deps ## run the unit tests of concurrent packages, four scenarios and ten end-to-end tests under the race detector
	@$(TIERS) race $(TESTFLAGS)

# Without a limit most of the time goes into making inputs shorter that are merely new.
# FUZZTIME is a count: before Go 1.27, the end of a duration can be reported as a failure (go.dev/issue/75804).
.PHONY: fuzz
fuzz: ## run each fuzz target on FUZZTIME (5000x) inputs, or those that match FUZZ, as in FUZZ='^./vrrp/.*FuzzParse$$'
	@grep -rnoE '^func Fuzz[A-Za-z0-9_]+' --include='*_test.go' . | grep -E '$(FUZZ)' | while IFS=: read -r file _ func; do \
	  echo "fuzz: $$(dirname $$file) $${func#func }"; \
	  $(GO) test -run '^$$' -fuzz "^$${func#func }\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x "$$(dirname $$file)" || exit 1; done

# golangci-lint reports only on lines that are new since this commit.
LINTED_SINCE := 18dbe309e2ca50d338560b22145cf0c7812b4bd3

.PHONY: lint
lint: export GOFLAGS += -trimpath
lint: packed ## run `make packed`, go vet, gofmt, and golangci-lint on new code (the first run takes minutes, to build the linter)
	$(GO) vet ./...
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); \
	if [ -n "$$unformatted" ]; then echo "not gofmt-ed: $$unformatted" >&2; exit 1; fi
	GOFLAGS= GOBIN=$(CURDIR)/bin $(GO) install $(GOLANGCI_LINT)
	tree=$$(.ci/baseline $(LINTED_SINCE)) && bin/golangci-lint run --new-from-rev=$$tree

PACKED_SINCE := a833e62127124a31974ce926b1a26cf10d95e89c

.PHONY: packed
packed: ## find overly dense new code: lines over 140 columns, side effects in the init clause of an if, && mixed with ||
	tree=$$(.ci/baseline $(PACKED_SINCE)) && $(GO) run -trimpath ./internal/testing/packed $$tree

.PHONY: api
api: ## check that the documented Go packages are compatible with the last release
	GOFLAGS="$$GOFLAGS -trimpath" $(GO) run ./internal/testing/goapi

.PHONY: sim
sim: ## simulate SEEDS (10000) random fault sequences on clusters, and as many on pairs with a bucket
	$(GO) test -count=1 -timeout 0 -v -run "^TestSimStories$$" ./lab/sim -seeds $(SEEDS)
	$(GO) test -count=1 -timeout 0 -v -run "^TestSimStories$$" ./lab/sim -seeds $(SEEDS) -bucket

FAULTS ?= 2
.PHONY: explore
explore: ## simulate every sequence of up to FAULTS (2) faults on two nodes and a witness
	$(GO) test -count=1 -timeout 0 -v -run "^TestExplore$$" ./lab/explore -faults $(FAULTS)

.PHONY: mutants
mutants: ## plant each known bug in turn, and record the seed at which the simulation finds it
	$(GO) test -count=1 -timeout 60m -v -run "^TestPlantedBugs$$" ./lab/sim ./lab/explore -record

PACKAGES ?= ./node/permission
SAMPLE ?= 20
SEED ?= 1
.PHONY: conditions
conditions: ## mutation test: remove SAMPLE (20) conditions from PACKAGES (./node/permission) one at a time, chosen by SEED (1), and list those that no unit test notices
	GOFLAGS="$$GOFLAGS -trimpath" $(GO) run ./internal/testing/conditions -sample $(SAMPLE) -seed $(SEED) $(PACKAGES)

.PHONY: demo
demo: build ## build, then show in under a minute how solovip avoids a split brain that keepalived has; PAGE=1 shows it in a browser
	bin/solovip lab demo $(if $(PAGE),--page 127.0.0.1:9650)

.PHONY: keywords
keywords: export SOLOVIP_TESTS = all
keywords: ## compare the effect of each VRRP keyword with keepalived, and check that other tests fail without their keyword; takes minutes, needs root
	CI=true $(GO) test -count=1 -v -run '^TestKeywordsAsKeepalived$$' -parallel 8 ./lab/stories -globals
	CI=true $(GO) test -count=1 -v -run '^TestNamedTests$$' -parallel 3 -timeout 60m ./lab/stories -globals

# Wants a machine with nothing else to do. REPEAT=100 makes the figures better.
REPEAT ?= 20
.PHONY: accept
accept: build ## run every scenario in modes lease and quorum and with a bucket, and measure REPEAT (20) failovers and handovers and a 60 s witness outage; takes half an hour
	bin/solovip lab run --brief --all
	bin/solovip lab run --brief --jobs 2 --repeat $(REPEAT) --system lease --system keepalived --ratio 1 power-off
	bin/solovip lab run --brief --jobs 2 --repeat $(REPEAT) power-off-fast
	bin/solovip lab run --brief --repeat $(REPEAT) --jobs 1 --system lease --system quorum handover orderly-stop
	bin/solovip lab run --brief --window 60s witness-stopped witness-and-peer-stopped

.PHONY: compare
compare: build ## run the same faults on each solovip mode and on keepalived, and print the results side by side; writes timelines to bin/compare.html
	bin/solovip lab run --brief --compare --html bin/compare.html --all --system lease --system quorum --system veto --system vrrp --system keepalived

.PHONY: everyday
everyday: build ## run the everyday faults three times on keepalived and solovip, and print the outage that each causes; needs root, takes 20 minutes on two cores
	bin/solovip lab run --everyday

.PHONY: bench
bench: ## run the benchmarks, or those that match BENCH; as root, prints the figures of docs/internals/performance.md next to keepalived's (takes 90 minutes)
	$(GO) test -run '^$$' -bench '$(BENCH)' -benchmem -timeout 0 ./...

# Wants four cores or more for 1000 pairs: the nodes run here, too. ADVERT=4 does with two: each renews a quarter as often.
PAIRS ?= 1000
ADVERT ?= 1
MEMBERS ?= 0
.PHONY: site
site: ## load test one witness with PAIRS (1000) pairs, and print renewals per second, latency, CPU time and memory; MEMBERS=3 uses three members of Debian's etcd
	SOLOVIP_SITE_PAIRS=$(PAIRS) SOLOVIP_SITE_ADVERT=$(ADVERT) SOLOVIP_SITE_MEMBERS=$(MEMBERS) $(GO) test -run '^$$' -bench '^BenchmarkSite$$' -benchtime 1x ./witness/etcd

.PHONY: check
check: deps lint api ## run everything that a change must pass: lint, api, all unit tests, and failover on real daemons
	@$(TIERS) check $(TESTFLAGS)

.PHONY: clean
clean: ## remove the build output
	rm -rf bin
