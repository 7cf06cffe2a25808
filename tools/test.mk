# Test and lint targets. The Makefile includes this file, so paths are relative to the repository root.

.PHONY: check lint test test-system test-timing test-all thorough screens fuzz kills push-bench drill test-seaweedfs test-kubernetes \
  base-packages packages interop react-example test-go test-race test-race-etcd test-sim test-web test-deploy test-e2e

# Without this, every process of a -race test sleeps for a second when it exits.
export GORACE ?= atexit_sleep_ms=0

# Go caches the results of unchanged packages. Use AGAIN=-count=1 to run them anyway.
AGAIN ?=
# Tests and the linker trade memory for less garbage collection. Nodes in tools/e2e and tools/deploy keep their default.
ROOMY := env GOGC=300
# Each package has its own network namespace, so that packages cannot conflict over ports. The timeout only detects hangs:
# on two slow cores that run several suites, the largest packages take nearly 20 minutes.
# The compiler and the linker run at a low priority, so that they do not starve the tests that run in real time.
TEST = $(ROOMY) $(GO) test -vet=off $(AGAIN) -timeout 40m -toolexec nice -exec '$(CURDIR)/tools/apart-test'
# The timers of a synctest bubble share one context of the race detector, which can crash if two threads use it at once
# (go.dev/issue/78156).
RACE = CGO_ENABLED=1 $(TEST) -race -cpu 1 -parallel 4 $(ARITHMETIC:%=-gcflags=%=-race=false)
# These libraries only compute and start no goroutines. Instrumenting them would take a quarter of the race detector's time.
ARITHMETIC := crypto/internal/fips140/edwards25519/... crypto/internal/fips140/nistec/... crypto/internal/fips140/mlkem compress/flate \
  image/... golang.org/x/image/... github.com/thesyncim/gopus/...
# $(call together,N) makes up to N targets in parallel. It resets make's flags, except for -n.
DRY_RUN := $(if $(findstring n,$(filter-out --%,$(firstword -$(MAKEFLAGS)))),-n)
together = MAKEFLAGS= $(MAKE) $(DRY_RUN) --no-print-directory --output-sync=line $(MAKEOVERRIDES) -j$(1)

# The race detector runs on the packages that import sync or context, unless they or their tests import the mixer or a
# whole node. It makes those ten times slower, so only `make thorough` uses it there.
RACED = $(shell $(GO) list -f '{{.ImportPath}} {{join .Imports " "}} | {{join .TestImports " "}} {{join .XTestImports " "}} ' ./... | \
  awk '/ (sync|context)[ \/].*\|/ && !/rotunda\/node(\/audio\/mix)? / { print $$1 }')
# Binaries of earlier releases for the upgrade tests, oldest first. Add every release here and to `releases` in tools/e2e.
RELEASES := bin/rotunda-97ac4c2 bin/rotunda-c6622a6 bin/rotunda-7d6eae5d bin/rotunda-67318824
# Tests with browsers or real processes. E2EFLAGS=-v shows each test's output.
E2E = $(GO) test ./e2e -vet=off -count=1 -timeout 60m $(E2EFLAGS)
E2E_NEEDS := build $(WEB_CHECKED) $(RELEASES) packages interop react-example

# `make check` tests the packages that differ from SINCE: by default the uncommitted work, or else the last commit.
SINCE ?= $(if $(shell git status --porcelain),HEAD,HEAD~)
CHANGED = $(filter $(shell { git diff --name-only $(SINCE); git ls-files --others --exclude-standard; } | sed -E 's,/(testdata/.*|[^/]*)$$,,; s,^,rotunda/,'),$(shell $(GO) list ./...))
check: ## Check formatting, vet, and test the architecture and the changed Go packages
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet ./...
	@$(TEST) -short . $(filter-out $(RACED),$(CHANGED))
	@set -- $(filter $(RACED),$(CHANGED)); test $$# = 0 || $(RACE) -short "$$@"

lint: bin/staticcheck ## Run gofmt, go vet and staticcheck
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet ./...
	bin/staticcheck ./...
	cd tools && $(GO) vet -tags drill ./... && ../bin/staticcheck ./...

bin/staticcheck: tools/go.mod
	cd tools && $(GO) build -o ../bin/staticcheck honnef.co/go/tools/cmd/staticcheck

# Browsers and real meshes run last, when no other test competes for the CPU. `make test test-system` runs each test once.
ifeq ($(sort $(filter test test-system,$(MAKECMDGOALS))),test test-system)
test test-system: test-all
	@:
else
test: build $(WEB_CHECKED) base-packages ## Run the package tests, the virtual mesh, the web tests and the main path in a browser
	+@$(call together,2) test-go test-web
	cd tools && $(E2E) -run '^TestAHostSpeaksOnOneNodeAndIsHeardOnAnother$$'

test-system: $(E2E_NEEDS) ## Run the race detector, the simulator, and the tests of deploy/, the page and real processes
	+@$(call together,1) test-race-etcd
	+@$(call together,2) test-race test-deploy test-sim
	cd tools && $(E2E)
endif

test-all: $(E2E_NEEDS)
	+@$(call together,2) test-race-etcd test-web
	+@$(call together,3) EXCEPT='$(RACED)' test-race test-go test-deploy test-sim
	cd tools && $(E2E)

# Go's test cache does not track files outside the tools module, so the tests of the tools always run.
test-go:
	@$(TEST) $(filter-out $(EXCEPT),$(shell $(GO) list ./...))
	cd tools && $(ROOMY) $(GO) test -vet=off -count=1 ./dashboards ./systems

# These tests run up to twelve etcd members in real time on one thread, so they need a core of their own. With a fraction of one,
# the heartbeats alone use it up, and the clusters lose their leaders.
ETCD := rotunda/control/eventlog/etcd
test-race-etcd:
	@$(RACE) $(ETCD)

test-race:
	@$(RACE) -p 3 $(filter-out $(ETCD),$(RACED))

test-web: $(WEB_CHECKED)
	cd node/web && $(NPM) run --silent check && $(NPM) test --silent

# Simulates a thousand meshes with injected faults. Replay a failing seed with `rotunda sim --seed N`.
test-sim: build
	$(ROOMY) nice bin/rotunda sim --seeds 1000

test-e2e: $(E2E_NEEDS)
	cd tools && $(E2E)

# Checks the alert rules, the systemd unit, the container file, the compose file and the Helm chart.
# systemd-analyze only warns about unknown keys, so any output fails the check, except for two keys that are newer than
# Debian's systemd. /bin/true stands in for the binary, which need not be installed.
test-deploy: $(WEB_CHECKED) packages bin/image/usr/bin/ffmpeg
	@cd deploy/prometheus && promtool check rules rules.yml && $(ROOMY) promtool test rules rules_test.yml rules_days_test.yml
	@d=$$(mktemp -d); sed 's|/usr/local/bin/rotunda|/bin/true|' deploy/systemd/rotunda.service >$$d/rotunda.service; \
	  said=$$(systemd-analyze verify --man=no $$d/rotunda.service 2>&1 | grep -vE "Unknown key( name)? 'Restart(Steps|MaxDelaySec)'"); rm -r $$d; test -z "$$said" || { echo "$$said"; exit 1; }
	@systemd-analyze security --offline=true --threshold=20 deploy/systemd/rotunda.service 2>&1 | tail -1
	cd tools/deploy && $(GO) test -vet=off -count=1 -timeout 30m ./...

# The output of the container files' ffmpeg stage.
bin/image/usr/bin/ffmpeg: deploy/container/ffmpeg.sh | packages
	@echo "Fetching and compiling the container image's ffmpeg. This takes one to three minutes."
	@sh $< bin/image

# Enforces the bounds on speed. It runs the packages that use internal/timing, and the tests of tools/e2e, one at a time.
TIMING_IN = $(shell git grep -l '"rotunda/internal/timing"' -- '*_test.go' ':!tools' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)
test-timing: export ENFORCE_TIMING = 1
test-timing: $(E2E_NEEDS) ## Check the bounds on speed; use an idle machine
	$(TEST) -count=1 -p 1 -parallel 1 $(TIMING_IN)
	cd tools && $(E2E) -at-once 1

thorough: $(E2E_NEEDS) ## Run all Go tests with the race detector, hundreds of fault seeds and the long browser tests (hours)
	ROTUNDA_THOROUGH=1 $(RACE) -count=1 -shuffle=on -timeout 6h ./...
	cd tools && ROTUNDA_THOROUGH=1 $(E2E)

screens: $(E2E_NEEDS) ## Save screenshots of every screen in artefacts/e2e
	cd tools && ROTUNDA_PICTURES=1 $(E2E)

# FUZZTIME counts executions, because Go 1.26 sometimes fails when a time limit expires (go.dev/issue/75804).
FUZZTIME ?= 40000x
fuzz: ## Run every fuzz target for FUZZTIME, starting from the corpus in testdata/fuzz
	@set -e; for pkg in $$($(GO) list ./...); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "$$pkg $$target"; $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1x $$pkg; \
	  done; done

drill: build packages ## Play four outages against Prometheus and the alert rules (15 minutes); use an idle machine
	@cd tools && $(GO) test -tags drill -c -o ../bin/drill.test ./e2e
	cd tools/e2e && E2E_INSIDE=1 GOMAXPROCS=1 ../apart ../../bin/drill.test \
	  -test.v -test.run '^TestOutageDrill$$' -test.parallel 4 -test.timeout 25m

KILLTIME ?= 15m
kills: ## Kill nodes repeatedly and check that no decision, webhook or recording is lost
	$(GO) test ./control -count=1 -timeout 2h -v -run '^TestKilled$$' -kill.decisions 1000000 -kill.time $(KILLTIME)
	$(GO) test ./node/feature/webhook -count=1 -timeout 2h -v -run '^TestNothingIsLostUnderKills$$' -kill.events 1000000
	$(GO) test ./node/meshtest -count=1 -timeout 2h -run '^TestRecordedRoomsLoseTheirHome$$' -kill.recorded 1000

FOLLOWERS ?= 100000
push-bench: build packages interop ## Notify FOLLOWERS followers through a mock push service while the sender is killed
	@cd tools && $(GO) test -vet=off -tags drill -c -o ../bin/push.test ./e2e
	cd tools/e2e && E2E_INSIDE=1 ENFORCE_TIMING=1 ../apart ../../bin/push.test \
	  -test.v -test.run '^TestPushCapacity$$' -push.followers $(FOLLOWERS)

# SEAWEEDFS is a directory that contains bin/weed. If it does not, micromamba installs conda-forge's build there.
SEAWEEDFS ?= $(CURDIR)/bin/seaweedfs
test-seaweedfs: ## Run the object storage tests against SeaweedFS, with and without versioning, in both URL styles
	@test -x '$(SEAWEEDFS)/bin/weed' || micromamba create -q -y -p '$(SEAWEEDFS)' -c conda-forge seaweedfs
	@$(GO) test -vet=off -c -o bin/recordings.test ./node/feature/recording
	cd node/feature/recording && PATH='$(SEAWEEDFS)/bin':"$$PATH" ../../../tools/apart ../../../tools/seaweedfs ../../../bin/recordings.test -test.v -test.run '^TestBucket'

# KUBERNETES is a directory whose bin/ contains etcd, Kubernetes and Helm. If it does not, micromamba installs conda-forge's builds there.
KUBERNETES ?= $(CURDIR)/bin/kubernetes
test-kubernetes: ## Install and upgrade the Helm chart on a real Kubernetes API server
	@test -x '$(KUBERNETES)/bin/kube-apiserver' || \
	  micromamba create -q -y -p '$(KUBERNETES)' -c conda-forge kubernetes-server kubernetes-client kubernetes-helm etcd
	@cd tools/deploy && $(GO) test -vet=off -tags kubernetes -c -o ../../bin/kubernetes.test .
	cd tools/deploy && PATH='$(KUBERNETES)/bin':"$$PATH" ../apart ../../bin/kubernetes.test \
	  -test.v -test.run '^TestKubernetes$$' -previous $(lastword $(RELEASES:bin/rotunda-%=%))

# An earlier release is built from its commit, without its web client.
$(RELEASES): bin/rotunda-%:
	@git cat-file -e $* || { echo "Earlier releases are built from the history: run git fetch --unshallow."; exit 1; }
	@d=$$(mktemp -d); trap 'rm -r $$d' EXIT; git archive $* | tar -x -C $$d && $(GO) build -C $$d -ldflags '-s -w' -o '$(CURDIR)/$@' ./cmd/rotunda
bin/rotunda-previous: $(lastword $(RELEASES))
	cp $< $@

# Third-party WebRTC stacks and WHEP players that tools/e2e tests against.
interop: tools/interop/node_modules/.package-lock.json
tools/interop/node_modules/.package-lock.json: tools/interop/package.json tools/interop/package-lock.json
	cd tools/interop && $(NPM) ci --no-audit --no-fund --loglevel=error
	@touch $@

# The packages of the React example, except for the client. TestPageReactExample installs that from a node, and then lints,
# type-checks and runs the example.
react-example: examples/react/node_modules/.package-lock.json
examples/react/node_modules/.package-lock.json: examples/react/package.json examples/react/package-lock.json
	cd examples/react && $(NPM) ci --no-audit --no-fund --loglevel=error
	@touch $@

# The Debian packages that the tests need, as PROBE:PACKAGE. PROBE is a program, a path or a PostScript font name.
# On other systems, install the equivalents yourself and put the programs in PATH.
# `make test` installs only BASE_PACKAGES, which must not contain a server.
BASE_PACKAGES := fc-list:fontconfig DejaVuSans:fonts-dejavu-core chromium-headless-shell:chromium-headless-shell ip:iproute2 ffmpeg:ffmpeg espeak-ng:espeak-ng \
  pocketsphinx_continuous:pocketsphinx /usr/share/pocketsphinx/model/en-us:pocketsphinx-en-us /usr/share/pocketsphinx/test/data/librivox:pocketsphinx-testdata
SYSTEM_PACKAGES := NotoSans-Regular:fonts-noto-core firefox-esr:firefox-esr chromium:chromium Xvfb:xvfb dbus-daemon:dbus-daemon playerctl:playerctl \
  tmux:tmux sox:sox systemd-analyze:systemd promtool:prometheus etcd:etcd-server rpm:rpm \
  dpkg-source:dpkg-dev gcc:gcc /usr/include/stdio.h:libc6-dev /usr/include/lame/lame.h:libmp3lame-dev \
  WebKitWebDriver:webkit2gtk-driver pulseaudio:pulseaudio parec:pulseaudio-utils \
  /usr/sbin/nft:nftables /usr/sbin/squid:squid /usr/sbin/haproxy:haproxy /usr/sbin/nginx:nginx-light caddy:caddy \
  /usr/lib/python3/dist-packages/websockets:python3-websockets /usr/lib/python3/dist-packages/jwt:python3-jwt \
  /usr/lib/python3/dist-packages/cryptography:python3-cryptography
APT := $(if $(shell id -u | grep '^0$$'),,sudo )env DEBIAN_FRONTEND=noninteractive apt-get
# $(call install,LIST) installs the packages of LIST that are missing.
install = missing=; for p in $(1); do \
  command -v $${p%:*} >/dev/null || test -e $${p%:*} || fc-list -q :postscriptname=$${p%:*} 2>/dev/null || missing="$$missing $${p\#*:}"; done; \
  test -z "$$missing" || { echo "installing$$missing"; $(APT) update -qq && $(APT) install -y -qq --no-install-recommends $$missing >/dev/null; }
base-packages:
	@$(call install,$(BASE_PACKAGES))
packages: base-packages
	@$(call install,$(SYSTEM_PACKAGES))
