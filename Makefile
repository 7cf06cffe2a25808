# Run `make help` for the list of targets. Building needs only Go. Changing the web client and running the tests also
# need Node.js. The test targets are in tools/test.mk.

GO       ?= go
NPM      ?= npm
REVISION := $(shell git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
LDFLAGS  := -s -w -X main.linkedRevision=$(REVISION)
export CGO_ENABLED ?= 0
# The binary, the tests and the linters use the same flags, so they share Go's build cache, even across checkouts.
# The linker discards debugging information, and generating it would take a sixth of the compiler's time.
export GOFLAGS := -trimpath -buildvcs=false -gcflags=all=-dwarf=false $(GOFLAGS)

.PHONY: help build run dev web release zones reference fmt clean bench soak year cost mutes loss scale
.DEFAULT_GOAL := build

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## Build bin/rotunda, a static binary that includes the web client
	@test -e bin/rotunda || echo "Fetching and compiling about 800 Go packages. The first build takes one to five minutes."
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/rotunda ./cmd/rotunda

run: build ## Start a mesh of three regions with a demonstration room; UPFLAGS=--demo=false leaves the room out
	bin/rotunda up --demo $(UPFLAGS)

WEB_PACKAGES := client/web/node_modules/.package-lock.json
$(WEB_PACKAGES): client/web/package.json client/web/package-lock.json
	@echo "Fetching the npm packages of the web client. This takes about half a minute."
	cd client/web && $(NPM) ci --no-audit --no-fund --loglevel=error
	@touch $@

DEV_BUNDLE := $(CURDIR)/bin/web-dev
dev: $(WEB_PACKAGES) ## Start a mesh, and rebuild the web client whenever a source file is saved
	$(GO) build -ldflags '$(LDFLAGS) -X "rotunda/node/webserver/webapp.devDir=$(DEV_BUNDLE)"' -o bin/rotunda-dev ./cmd/rotunda
	node client/web/dev.mjs '$(DEV_BUNDLE)' bin/rotunda-dev up $(UPFLAGS)

web: $(WEB_PACKAGES) ## Rebuild the committed web bundle, client/web/dist
	cd client/web && $(NPM) run --silent build

# This stamp file records that the committed bundle matches its sources.
WEB_CHECKED := bin/web-checked
$(WEB_CHECKED): $(WEB_PACKAGES) $(shell find client/web -name node_modules -prune -o -print)
	@d=$$(mktemp -d); trap 'rm -r $$d' EXIT; node client/web/build.mjs $$d && \
	  { diff -rq $$d client/web/dist || { echo "client/web/dist is stale. Run 'make web' and commit the result."; exit 1; }; }
	@mkdir -p bin && touch $@

release: $(WEB_CHECKED) ## Build reproducible archives, packages, SBOMs and checksums in dist/
	cd tools/deploy && $(GO) run . -revision '$(REVISION)' -time $$(git log -1 --format=%ct) -platforms '$(PLATFORMS)'

zones: ## Update the built-in time zone database from Debian's newest tzdata, or from TZDATA=/path/to/tzdata.zi
	@set -e; d=$$(mktemp -d); trap 'rm -r $$d' EXIT; \
	  test -n '$(TZDATA)' || (cd $$d && apt-get download -qq tzdata && dpkg-deb -x tzdata_*.deb .); \
	  cd tools && PATH="$$PATH:/usr/sbin" $(GO) run ./zones $(or $(TZDATA),$$d/usr/share/zoneinfo/tzdata.zi) ../internal/zoneinfo/zoneinfo.zip

CHART := deploy/helm/rotunda/Chart.yaml
reference: ## Regenerate the generated pages in docs/reference, and the chart's version
	sed -E 's/^((version|appVersion): "?)[^"]*/\1$(shell cat VERSION)/' $(CHART) >$(CHART).new && mv $(CHART).new $(CHART)
	$(GO) test ./node/config ./cmd/rotunda ./metrics ./control/room -count=1 -run '^TestReference$$' -update
	$(GO) test ./node/meshtest/features -count=1 -run '^TestOpenAPIIsCommitted$$' -update

SITE_PACKAGES := tools/site/node_modules/.package-lock.json
$(SITE_PACKAGES): tools/site/package.json tools/site/package-lock.json
	cd tools/site && $(NPM) ci --no-audit --no-fund --loglevel=error
	@touch $@

.PHONY: site test-site
site: $(SITE_PACKAGES) ## Build the manual as a static site with search in bin/site
	rm -rf bin/site
	cd tools/site && $(NPM) run --silent build

test-site: site ## Check the site's links, layout and search in Chromium
	cd tools/site && $(NPM) run --silent check && $(NPM) test --silent

fmt: ## Format the Go code
	gofmt -w $$(git ls-files '*.go')

clean: ## Remove build output, npm packages and test artefacts
	rm -rf bin dist client/web/node_modules tools/interop/node_modules tools/site/node_modules examples/react/node_modules artefacts

include tools/test.mk

bench: build ## Run the benchmarks and update docs/internals/performance.md
	cd tools && $(GO) run ./figures

# PESQ is a directory whose bin/python has pesq and scipy. If it does not, micromamba installs conda-forge's builds there.
PESQ ?= $(CACHE)/pesq
.PHONY: sound
sound: build packages interop ## Measure speech quality and delay in real browsers (25 minutes, as root); use an idle machine
	@test -x '$(PESQ)/bin/python' || micromamba create -q -y -p '$(PESQ)' -c conda-forge pesq scipy
	cd tools && $(GO) build -o ../bin/emulink ./sound/emulink
	'$(PESQ)/bin/python' -B tools/sound/measure.py

.PHONY: waits
waits: build packages interop ## Time the first audio over a long path (10 minutes, as root); tools/sound/waits.mjs lists the options
	cd tools && $(GO) build -o ../bin/emulink ./sound/emulink
	work=$$(mktemp -d) && trap 'rm -rf "$$work"' EXIT && \
	  HTTPS=$${HTTPS:-1} SESSION_SECONDS=3600 unshare --net --pid --kill-child --mount-proc tools/sound/session waits.mjs "$$work" ''

SOAKTIME ?= 30m
soak: build ## Run one room for SOAKTIME and check for leaks
	cd tools && SOAKTIME=$(SOAKTIME) $(GO) run ./figures soak

year: build ## Compare a mesh with a year of data to one with a hundredth of it (25 minutes, 16 GiB of memory)
	YEAR_BINARY='$(CURDIR)/bin/rotunda' $(GO) test ./control -vet=off -exec '$(CURDIR)/tools/apart-test' -run '^$$' -bench '^BenchmarkYear$$' -benchtime 1x -timeout 2h

cost: ## Measure the CPU time of every route with more and more data (10 to 20 minutes); COSTFLAGS=-help lists the options
	cd node/meshtest/cost && $(GO) test -vet=off -tags cost -timeout 1h -count=1 -args $(COSTFLAGS)

MUTES ?= 10000
mutes: build ## Measure how quickly a mute takes effect
	cd tools && MUTES=$(MUTES) $(GO) run ./figures enforcement

FRAMES ?= 1000000
loss: ## Measure loss and delay on lossy links and update the tables in the docs
	$(GO) test ./cascade/link -count=1 -timeout 3h -run '^TestLossTable$$' -loss.table $(CURDIR)/docs/internals/loss.md -loss.frames $(FRAMES)

scale: ## Simulate a room with a million listeners and update the results in the docs
	$(GO) run ./cmd/rotunda sim scale --out docs/internals
