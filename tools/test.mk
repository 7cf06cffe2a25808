# Test and lint targets. The Makefile includes this file, so paths are relative to the repository root.

.PHONY: check lint test test-system test-timing test-all thorough screens fuzz kills push-bench drill test-seaweedfs packages interop react-example \
  compiled compiled-plain compiled-system test-timed test-computing test-go test-virtual test-raced test-counting \
  test-nodes test-parts test-sim test-web test-deploy test-e2e test-main-path test-other-e2e \
  plain-timed plain-computing system-timed system-computing

# Without this, every process of a -race test sleeps for a second when it exits.
export GORACE ?= atexit_sleep_ms=0

# Go caches the results of unchanged packages. Use AGAIN=-count=1 to run them anyway.
AGAIN ?=
# Tests and the linker trade memory for less garbage collection. Nodes in tools/e2e and tools/deploy keep their default.
ROOMY := env GOGC=300
TEST   = $(ROOMY) $(GO) test -vet=off $(AGAIN) -timeout 60m
# The slowest real-time package takes four minutes on a busy machine. A hung one dumps its stacks after ten.
TIMED  = $(TEST) -timeout 10m
# Real-time audio tests have priority. REST yields to them, and SPARE runs only when a CPU is idle.
REST  := nice -n 15
SPARE := nice -n 19 $(if $(shell command -v chrt),chrt --idle 0)
# $(call together,N) makes up to N targets in parallel. It resets make's flags, except for -n.
DRY_RUN := $(if $(findstring n,$(filter-out --%,$(firstword -$(MAKEFLAGS)))),-n)
together = MAKEFLAGS= $(MAKE) $(DRY_RUN) --no-print-directory --output-sync=line $(MAKEOVERRIDES) -j$(1)

# These packages only compute. The race detector would find nothing in them and makes them ten times slower.
COMPUTING := . ./cascade/ask ./cascade/flood ./cascade/plan ./cascade/relay ./cascade/wire ./node/feature/webhook/queue ./node/feature/push/jobs ./control/lobby ./control/room ./control/sanitize \
  ./node/internal/health ./node/web/preview ./node/client/console ./node/client/liveness ./node/rooms/desired ./node/media/egress ./node/media/ingest ./node/audio/jitter ./node/media/rtp ./node/media/srtp ./node/media/stun \
  ./node/audio/conversation ./node/audio/mix ./node/audio/opus/... ./node/audio/pcm ./node/feature/recording/podcast ./node/rooms/presence ./node/feature/recording/segment ./node/rooms/failover ./node/rooms/trace ./sim/...
# These run whole nodes or play long audio, and the race detector makes them four times slower. They use it in
# `make thorough` and, except for ./node and ./node/feature/recording, in `make check`.
WHOLE := ./node ./node/rooms ./node/feature/recording ./node/media ./node/client/bench ./cmd/rotunda
# The virtual mesh runs whole nodes in virtual time, so it can wait for an idle CPU. It uses the race detector in `make thorough`.
MESH := ./node/meshtest
# All other packages use the race detector in `make test-system`.
RACED = $$($(GO) list ./... | grep -vxF "$$($(GO) list $(WHOLE) $(MESH) $(COMPUTING))")
# The slowest of them run as separate jobs. So does ./cascade/link, which needs a higher priority.
LONGEST := ./control/eventlog/etcd ./control ./control/api ./node/feature/webhook ./cascade/link
# These run in virtual time, so they can wait for an idle CPU.
VIRTUAL := ./cascade
# These fire many timers in a synctest bubble. The timers share one context of the race detector, which can crash if two
# threads use it at once (go.dev/issue/78156).
ONE_CPU := ./node/feature/push ./node/feature/attendance ./node/media/audiosocket
# These tests in RACED count frames or events over a long time, or use real sockets in a VIRTUAL package. They run in the
# timed lane, and use the race detector only in `make thorough`.
COUNTING := '^Test(PriceOfTwoWays|RegularWordKeepsLinks|Repair|RepairByAsking|RoomsHaveAnEnd|RoomsAreKept|AYearOfRoomsFits|MendingChanges|APlayerKeepsTime|NothingIsLostUnderKills|AnEndpointThatWasAwayGetsEverything|RealSockets)$$'
COUNTING_IN = $$(git grep -lE "$$(echo $(COUNTING) | sed 's/^^/^func /; s/$$$$/[(]/')" '*_test.go' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)
# The main path in a real browser: a host speaks on one node and is heard on another.
MAIN_PATH := '^TestAHostSpeaksOnOneNodeAndIsHeardOnAnother$$'
# Binaries of earlier releases for the upgrade tests, oldest first. Add every release here and to `releases` in tools/e2e.
RELEASES := bin/rotunda-97ac4c2 bin/rotunda-c6622a6 bin/rotunda-7d6eae5d

# `make check` tests the packages that differ from SINCE: by default the uncommitted work, or else the last commit.
SINCE ?= $(if $(shell git status --porcelain),HEAD,HEAD~)
CHANGED = $(filter $(shell { git diff --name-only $(SINCE); git ls-files --others --exclude-standard; } | sed -E 's,/(testdata/.*|[^/]*)$$,,; s,^,rotunda/,'),$(shell $(GO) list ./...))
PLAIN = $(shell $(GO) list $(COMPUTING) $(MESH) ./node ./node/feature/recording)
SHARED = -short -p 1 -exec '$(CURDIR)/tools/shares'
check: ## Check formatting, vet, and test the architecture and the changed Go packages
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet ./...
	@$(TEST) $(SHARED) . $(filter $(PLAIN),$(CHANGED))
	@set -- $(filter-out $(PLAIN),$(CHANGED)); test $$# = 0 || CGO_ENABLED=1 $(TEST) -race $(SHARED) -skip $(COUNTING) "$$@"

lint: bin/staticcheck ## Run gofmt, go vet and staticcheck
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet ./...
	bin/staticcheck ./...
	cd tools && $(GO) vet -tags drill ./... && ../bin/staticcheck ./...

bin/staticcheck: tools/go.mod
	cd tools && $(GO) build -o ../bin/staticcheck honnef.co/go/tools/cmd/staticcheck

# `make test test-system` runs both suites on one schedule, test-all. That keeps the CPUs busy, and the RACED packages
# run only once, with the race detector.
ifeq ($(sort $(filter test test-system,$(MAKECMDGOALS))),test test-system)
test test-system: test-all
	@:
else
test: build packages compiled-plain ## Run the package tests, the web tests and the main path in a browser
	+@$(call together,2) RACE_DETECTOR=0 plain-timed plain-computing

test-system: build packages interop react-example compiled-system ## Run the other system tests, the race detector, upgrades and deploy/
	+@$(call together,2) system-timed system-computing
endif

test-all: build packages interop react-example compiled
	+@$(call together,2) test-timed test-computing

# Each suite has two lanes. The timed lane waits for clocks and sockets: it runs the packages, each job in its own
# network namespace, and then the browsers. The computing lane uses the CPU time that is left.
RACED_JOBS := test-raced $(LONGEST:./%=raced/%)
plain-timed:
	+@$(call together,4) test-nodes test-parts $(RACED_JOBS) test-counting
	+@$(call together,1) test-main-path
plain-computing:
	+@$(call together,2) test-go test-virtual test-web

system-timed:
	+@$(call together,4) $(RACED_JOBS)
	+@$(call together,2) test-other-e2e test-deploy
system-computing:
	+@$(call together,2) test-virtual test-sim

test-timed:
	+@$(call together,4) test-nodes test-parts $(RACED_JOBS) test-counting
	+@$(call together,2) test-e2e test-deploy
test-computing:
	+@$(call together,2) test-go test-virtual test-sim test-web

# Everything is compiled before any test starts, because the compiler stalls the machine and audio tests notice that.
compiled: compiled-plain compiled-system
compiled-plain: $(WEB_CHECKED)
	@$(GO) list -export -test -deps ./... >/dev/null
	@cd tools && $(GO) list -export -test -deps ./... >/dev/null
compiled-system: $(WEB_CHECKED) $(RELEASES)
	@CGO_ENABLED=1 $(GO) list -race -export -test -deps $(RACED) >/dev/null
	@GOOS=windows GOARCH=amd64 $(GO) list -export -deps ./cmd/rotunda >/dev/null
	@cd tools && $(GO) list -export -test -deps ./e2e >/dev/null
	@cd tools/deploy && $(GO) vet ./... && $(GO) list -export -test -deps ./... >/dev/null

test-web: $(WEB_CHECKED)
	cd node/web && $(REST) $(NPM) run --silent check && $(REST) $(NPM) test --silent

# Go's test cache does not track files outside the tools module, so the tests of the tools always run.
test-go:
	$(SPARE) $(TEST) -p 1 $(COMPUTING) $(MESH)
	cd tools && $(SPARE) $(TEST) -count=1 ./dashboards ./systems

test-nodes:
	tools/apart $(TIMED) ./node
test-parts:
	tools/apart $(TIMED) -p 1 $(filter-out ./node,$(WHOLE))
test-counting:
	@$(REST) tools/apart $(TIMED) -p 1 -run $(COUNTING) $(COUNTING_IN)

# `make test` sets RACE_DETECTOR=0 to run the RACED packages without the race detector.
RACE_DETECTOR := 1
RACE_FLAG = $(if $(filter 1,$(RACE_DETECTOR)),-race)
RACE = CGO_ENABLED=$(RACE_DETECTOR) $(REST) tools/apart $(TIMED) $(RACE_FLAG) -p 1 -parallel 4 -skip $(COUNTING)
# Links on real sockets time out quickly, so these tests must not yield to others.
raced/cascade/link: REST :=
raced/%:
	@$(RACE) ./$*
test-raced:
	@$(RACE) $$(printf '%s\n' $(RACED) | grep -vxF "$$($(GO) list $(LONGEST) $(VIRTUAL) $(ONE_CPU))")
	@$(RACE) -cpu 1 $(ONE_CPU)
test-virtual:
	@CGO_ENABLED=$(RACE_DETECTOR) $(SPARE) $(TEST) $(RACE_FLAG) -skip $(COUNTING) $(VIRTUAL)

# Simulates a thousand meshes with injected faults. Replay a failing seed with `rotunda sim --seed N`.
test-sim: build
	$(SPARE) $(ROOMY) bin/rotunda sim --seeds 1000

# End-to-end tests with real processes. E2EFLAGS=-v shows each test's output.
E2E = $(GO) test -vet=off -count=1 -timeout 60m $(E2EFLAGS)
E2E_NEEDS := build $(WEB_CHECKED) $(RELEASES) packages interop react-example
test-e2e: $(E2E_NEEDS)
	cd tools && $(E2E) ./e2e
test-main-path: build $(WEB_CHECKED) packages
	cd tools && $(E2E) -run $(MAIN_PATH) ./e2e
test-other-e2e: $(E2E_NEEDS)
	cd tools && $(E2E) -skip $(MAIN_PATH) ./e2e

# Checks the alert rules, the systemd unit, the container file, the compose file and the Helm chart.
# systemd-analyze only warns about unknown keys, so any output fails the check, except for two keys that are newer than
# Debian's systemd. /bin/true stands in for the binary, which need not be installed.
test-deploy: $(WEB_CHECKED) packages
	@cd deploy/prometheus && promtool check rules rules.yml && $(REST) $(ROOMY) promtool test rules rules_test.yml rules_days_test.yml
	@d=$$(mktemp -d); sed 's|/usr/local/bin/rotunda|/bin/true|' deploy/systemd/rotunda.service >$$d/rotunda.service; \
	  said=$$(systemd-analyze verify --man=no $$d/rotunda.service 2>&1 | grep -vE "Unknown key( name)? 'Restart(Steps|MaxDelaySec)'"); rm -r $$d; test -z "$$said" || { echo "$$said"; exit 1; }
	@systemd-analyze security --offline=true --threshold=20 deploy/systemd/rotunda.service 2>&1 | tail -1
	cd tools/deploy && $(GO) test -vet=off -count=1 -timeout 30m ./...

# Runs the tests that use internal/timing, one package at a time, and enforces their wall-clock bounds. tools/e2e lists
# its own in the variables `measuring` and `timed`.
TIMING_IN = $(shell git grep -l '"rotunda/internal/timing"' -- '*_test.go' ':!tools' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)
TIMING_E2E = $(shell sed -nE '/^var (measuring|timed) = /,/}$$/p' tools/e2e/*_test.go | grep -oE 'Test[A-Za-z0-9_]+' | paste -sd '|' -)
test-timing: export ENFORCE_TIMING = 1
test-timing: $(E2E_NEEDS) compiled-plain ## Check the promises in milliseconds; use an idle machine
	tools/apart $(TIMED) -count=1 -p 1 $(TIMING_IN)
	cd tools && $(E2E) -run '^($(or $(TIMING_E2E),$(error tools/e2e has no list named measuring)))$$' ./e2e

thorough: ## Run all Go tests with the race detector, more random cases and more fault timings (hours)
	CGO_ENABLED=1 ROTUNDA_THOROUGH=1 $(GO) test -race -vet=off -count=1 -shuffle=on -p 1 -timeout 3h ./...
	ROTUNDA_THOROUGH=1 ENFORCE_TIMING=1 $(MAKE) test-e2e

screens: $(E2E_NEEDS) ## Save screenshots of every screen in artefacts/e2e
	cd tools && ROTUNDA_PICTURES=1 $(E2E) ./e2e

# FUZZTIME counts executions, because Go 1.26 sometimes fails when a time limit expires (go.dev/issue/75804).
FUZZTIME ?= 40000x
fuzz: ## Run every fuzz target for FUZZTIME, starting from the corpus in testdata/fuzz
	@set -e; for pkg in $$($(GO) list ./...); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "$$pkg $$target"; $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1x $$pkg; \
	  done; done

# The drill has real-time audio, so it runs at a higher priority if it may, like the measuring tests in tools/e2e.
drill: build packages ## Play four outages against Prometheus and the alert rules (15 minutes)
	@cd tools && $(GO) test -tags drill -c -o ../bin/drill.test ./e2e
	cd tools/e2e && E2E_INSIDE=1 GOMAXPROCS=1 $(if $(shell id -u | grep '^0$$'),nice -n -10) ../apart ../../bin/drill.test \
	  -test.v -test.run '^TestOutageDrill$$' -test.parallel 4 -test.timeout 25m

KILLTIME ?= 15m
kills: build packages ## Kill nodes repeatedly and check that no decision, webhook or recording is lost
	$(GO) test ./control -count=1 -timeout 2h -v -run '^TestKilled$$' -kill.decisions 1000000 -kill.time $(KILLTIME)
	$(GO) test ./node/feature/webhook -count=1 -timeout 2h -v -run '^TestNothingIsLostUnderKills$$' -kill.events 1000000
	cd tools && ENFORCE_TIMING=1 $(GO) test ./e2e -count=1 -timeout 2h -v -run '^TestRecordedRoomsLoseTheirHome$$' -kill.recorded 1000

FOLLOWERS ?= 100000
push-bench: build packages interop ## Notify FOLLOWERS followers through a mock push service while the sender is killed
	@cd tools && $(GO) test -vet=off -c -o ../bin/push.test ./e2e
	cd tools/e2e && E2E_INSIDE=1 ENFORCE_TIMING=1 ../apart ../../bin/push.test \
	  -test.v -test.run '^TestFollowersAreNotifiedWhileTheSenderDies$$' -push.followers $(FOLLOWERS)

# SEAWEEDFS is a directory that contains bin/weed. If it does not, micromamba installs conda-forge's build there.
SEAWEEDFS ?= $(CURDIR)/bin/seaweedfs
test-seaweedfs: ## Run the object storage tests against SeaweedFS, with and without versioning
	@test -x '$(SEAWEEDFS)/bin/weed' || micromamba create -q -y -p '$(SEAWEEDFS)' -c conda-forge seaweedfs
	@$(GO) test -vet=off -c -o bin/recordings.test ./node/feature/recording
	cd node/feature/recording && PATH='$(SEAWEEDFS)/bin':"$$PATH" ../../../tools/apart ../../../tools/seaweedfs ../../../bin/recordings.test -test.v -test.run '^TestBucket'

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

# The packages of the React example, except for the client. TestReactExample installs that from a node, and then lints,
# type-checks and runs the example.
react-example: examples/react/node_modules/.package-lock.json
examples/react/node_modules/.package-lock.json: examples/react/package.json examples/react/package-lock.json
	cd examples/react && $(NPM) ci --no-audit --no-fund --loglevel=error
	@touch $@

# The Debian packages that the tests need, as PROBE:PACKAGE. PROBE is a program, a path or a PostScript font name.
# On other systems, install the equivalents yourself and put the programs in PATH.
PACKAGES := fc-list:fontconfig DejaVuSans:fonts-dejavu-core NotoSans-Regular:fonts-noto-core \
  chromium-headless-shell:chromium-headless-shell firefox-esr:firefox-esr espeak-ng:espeak-ng ip:iproute2 tmux:tmux systemd-analyze:systemd promtool:prometheus etcd:etcd-server rpm:rpm \
  /usr/sbin/nft:nftables /usr/sbin/squid:squid /usr/sbin/nginx:nginx-light caddy:caddy ffmpeg:ffmpeg sox:sox /usr/lib/python3/dist-packages/websockets:python3-websockets \
  /usr/lib/python3/dist-packages/jwt:python3-jwt /usr/lib/python3/dist-packages/cryptography:python3-cryptography \
  pocketsphinx_continuous:pocketsphinx /usr/share/pocketsphinx/model/en-us:pocketsphinx-en-us /usr/share/pocketsphinx/test/data/librivox:pocketsphinx-testdata
APT := $(if $(shell id -u | grep '^0$$'),,sudo )env DEBIAN_FRONTEND=noninteractive apt-get
packages:
	@missing=; for p in $(PACKAGES); do command -v $${p%:*} >/dev/null || test -e $${p%:*} || fc-list -q :postscriptname=$${p%:*} 2>/dev/null || missing="$$missing $${p#*:}"; done; \
	  test -z "$$missing" || { echo "installing$$missing"; $(APT) update -qq && $(APT) install -y -qq --no-install-recommends $$missing >/dev/null; }
