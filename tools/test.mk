# Test and lint targets. The Makefile includes this file, so paths are relative to the repository root.

.PHONY: test thorough check lint test-system test-timing screens fuzz kills push-bench drill test-seaweedfs test-kubernetes \
  test-containers test-pod prepare prepare-all base-packages packages interop react-example test-go test-web test-realtime test-main-path test-race test-race-realtime \
  test-tools test-nodes test-deploy test-page test-processes test-compat test-overlapped test-sim vulnerabilities \
  replay sweep test-meshes test-replay

# The three suites. Their stages run one after another, so that real-time tests compete only with stages of the lowest priority.
TEST_STAGES := test-go test-web test-realtime
SYSTEM_STAGES := test-overlapped test-page
# test-overlapped runs two groups at once. The first spends about half of its time waiting, and the second does not depend on the clock.
WAITING_STAGES := test-nodes test-race-realtime test-deploy test-processes test-compat
BACKGROUND_STAGES := lint test-tools test-meshes test-replay test-race

test: ## Run the package tests, the virtual meshes, the web tests and the main path in a browser
	@tools/stages prepare $(TEST_STAGES) test-main-path

test-system: ## Run what CI adds: lint, exact replay, the race detector, browsers, processes and the upgrade from the previous release
	@tools/stages prepare-all $(SYSTEM_STAGES)

thorough: export NO_MESHES = 1
thorough: ## Run the tests of CI with long sweeps, all earlier releases and govulncheck (hours)
	@ROTUNDA_THOROUGH=1 ROUNDS=300 AGAIN='-count=1 -shuffle=on' \
	  tools/stages prepare-all $(TEST_STAGES) $(SYSTEM_STAGES) sweep test-sim test-site vulnerabilities

# Without this, every process of a -race test sleeps for a second when it exits.
export GORACE ?= atexit_sleep_ms=0

# Go caches the results of unchanged packages. Use AGAIN=-count=1 to run them anyway.
AGAIN ?=
# LONG=1 adds the tests in tools/long-tests.txt to `make test`.
LONG ?= $(ROTUNDA_THOROUGH)
LONG_TESTS = '^($(shell grep ^Test tools/long-tests.txt | xargs | tr ' ' '|'))$$'
SKIP_LONG = -test.skip $(LONG_TESTS)
# NO_MESHES=1 leaves the meshes to `make test-system`. It runs them with tools/replay, which needs its own build of all packages.
NO_MESHES ?=
# Build products that are slow to make and rarely change are shared by all checkouts.
CACHE ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/rotunda-tests
# The timeout only detects hangs.
TIMEOUT := -test.timeout $(if $(ROTUNDA_THOROUGH),5h,30m)
# Tests and the linker trade memory for less garbage collection. Nodes in tools/e2e and tools/deploy keep their default.
ROOMY := env GOGC=300
# Where the system allows it, each package has its own network namespace. One more package than there are cores runs at a time,
# because some tests wait for child processes or timers.
TEST = $(ROOMY) $(GO) test -vet=off -p $$(($$(getconf _NPROCESSORS_ONLN) + 1)) $(AGAIN) $(TIMEOUT) -exec '$(CURDIR)/tools/apart-test'
# $(call realtime,BUILD FLAGS,PACKAGES) runs packages whose tests depend on the real clock. Their results are never cached.
realtime = $(ROOMY) tools/realtime-test '$(1)' '$(patsubst rotunda/%,./%,$(2))' -test.parallel 4 $(TIMEOUT)

# These packages have tests that depend on the real clock. The longest come first.
REALTIME := $(addprefix rotunda/,node/rooms node/media client/bench cascade/gossip client/probe client/rtc node/media/turn)
# These packages run etcd or whole nodes in real time. `make test` leaves them to CI.
NODES := $(addprefix rotunda/,cmd/rotunda control/eventlog/etcd node/systemtest node/ops/logadmin internal/sockets \
  $(addprefix cmd/rotunda/internal/,cli operate serve up))
# The other packages' results do not depend on the machine's speed. The meshes take longest, so they start first.
VIRTUAL = $(filter-out $(REALTIME) $(NODES),$(shell $(GO) list ./node/meshtest/... ./...))

# The timers of a synctest bubble share one context of the race detector, which can crash if two threads use it at once
# (go.dev/issue/78156).
RACE = $(RACE_ENV) $(TEST) $(RACE_BUILD) -cpu 1 -parallel 4
race_realtime = $(RACE_ENV) $(call realtime,$(RACE_BUILD),$(1)) -test.cpu 1
# Packages that are not instrumented would allocate through functions that the race detector does not see, which causes false reports.
RACE_ENV := env -u ROTUNDA_THOROUGH CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc
RACE_BUILD = -race $(ARITHMETIC:%=-gcflags=%=-race=false)
# These libraries only compute and start no goroutines. Instrumenting them would take a quarter of the race detector's time.
ARITHMETIC := crypto/internal/fips140/edwards25519/... crypto/internal/fips140/nistec/... crypto/internal/fips140/mlkem compress/flate \
  image/... golang.org/x/image/... github.com/thesyncim/gopus/...
# The race detector runs on the packages that import sync or context. It makes tests ten times slower, so CI leaves out
# the long tests and all but a few meshes. `make thorough` includes them.
RACED = $(shell $(GO) list -f '{{.ImportPath}} {{join .Imports " "}} ' ./... | awk '/ (sync|context)[ \/]/ && !/^rotunda\/(cmd|node |node\/meshtest)/ { print $$1 }')
RACE_SHORT = -test.short $(SKIP_LONG)
RACED_MESHES := ./node/meshtest/failover -run '^Test(Drain|HomeRestarts|DrainOfHomeWhileItMixes|BansReachEdges)$$'

# Earlier releases, oldest first. Add every release here and to `releases` in tools/e2e/compat.
RELEASES := $(addprefix bin/rotunda-,97ac4c2 c6622a6 7d6eae5d 67318824 e121b5f5 ebadb863 fc44fb05 e9ec8027 07888e06)
TESTED_RELEASES := $(if $(ROTUNDA_THOROUGH),$(RELEASES),$(lastword $(RELEASES)))
# $(call e2e,FOLDER) runs tests with browsers or real processes. E2EFLAGS=-v shows each test's output.
e2e = cd tools/e2e/$(1) && $(GO) test -vet=off -count=1 $(TIMEOUT) $(E2EFLAGS)

prepare: base-packages build $(WEB_CHECKED)
prepare-all: packages prepare interop react-example

# `make check` tests the packages that differ from SINCE: by default the uncommitted work, or else the last commit.
SINCE ?= $(if $(shell git status --porcelain),HEAD,HEAD~)
CHANGED = $(filter $(shell { git diff --name-only $(SINCE); git ls-files --others --exclude-standard; } | sed -E 's,/(testdata/.*|[^/]*)$$,,; s,^,rotunda/,'),$(shell $(GO) list ./...))
check: ## Check formatting, vet, and test the architecture and the changed Go packages
	@unformatted=$$(gofmt -l $$(find . -name node_modules -prune -o -name '*.go' -print)); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet ./...
	@$(TEST) -p 1 -short $(SKIP_LONG) ./internal/repocheck $(CHANGED)
	@set -- $(filter $(RACED),$(CHANGED)); test $$# = 0 || $(RACE) -p 1 $(RACE_SHORT) "$$@"

LINT_TAGS := -tags pocketsphinx,cost
TOOLS_TAGS := -tags drill,screens
DEPLOY_TAGS := -tags containers,kubernetes
# $(call fixed,ARGUMENTS) fails if `go fix` would change a file that was added after the first release. It leaves out the analyzer
# stringsbuilder, which would make loops over a few words longer and no faster.
fixed = files=$$($(GO) fix -diff -stringsbuilder=false $(1) | sed -n 's,^+++ $(CURDIR)/\(.*\) (new)$$,\1,p' | \
  while read -r file; do git cat-file -e "97ac4c2:$$file" 2>/dev/null || echo "$$file"; done); \
  test -z "$$files" || { echo "'go fix -stringsbuilder=false' would change:" $$files; exit 1; }

lint: bin/staticcheck $(WEB_PACKAGES) ## Run gofmt, go vet, go fix, staticcheck, and the web client's linters and type checker
	@unformatted=$$(gofmt -l $$(find . -name node_modules -prune -o -name '*.go' -print)); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet $(LINT_TAGS) ./...
	bin/staticcheck $(LINT_TAGS) ./...
	@$(call fixed,$(LINT_TAGS) ./...)
	cd tools && $(GO) vet $(TOOLS_TAGS) ./... && ../bin/staticcheck ./...
	@cd tools || exit; $(call fixed,$(TOOLS_TAGS) ./...)
	cd tools/deploy && $(GO) vet $(DEPLOY_TAGS) . && ../../bin/staticcheck $(DEPLOY_TAGS) .
	@cd tools/deploy || exit; $(call fixed,$(DEPLOY_TAGS) .)
	cd client/web && $(NPM) run --silent check

bin/staticcheck: tools/go.mod
	cd tools && $(GO) build -o ../bin/staticcheck honnef.co/go/tools/cmd/staticcheck

# This needs the Go vulnerability database, and so the internet.
vulnerabilities:
	$(GO) run golang.org/x/vuln/cmd/govulncheck@latest ./...

test-go:
	@$(TEST) $(if $(LONG),,$(SKIP_LONG)) $(filter-out $(if $(NO_MESHES),rotunda/node/meshtest%),$(VIRTUAL))

MESHES := ./node/meshtest/...
STORY := TestRandomFaults
bin/replay: $(wildcard tools/replay/*.go tools/replay/*.txt)
	cd tools && $(GO) build -o ../bin/replay ./replay

# The schedule is fixed, so a commit that passes once passes always. test-replay runs the story.
test-meshes: bin/replay base-packages
	@bin/replay -skip '^$(STORY)$$' $(if $(ROTUNDA_THOROUGH),-timeout 5h) $(MESHES)

test-replay: bin/replay
	cd tools && $(GO) test -vet=off -count=1 ./replay
	bin/replay -run '^$(STORY)$$' -same 2 ./node/meshtest

# These variables come from the command line. RUN is a test or a pattern, and IN is a package.
replay: bin/replay base-packages ## Repeat a mesh test exactly, with the command that its failure has printed
	@bin/replay -v -run '^($(or $(RUN),$(STORY)))$$' -schedule '$(SCHEDULE)' -seed '$(SEED)' -same $(or $(SAME),1) $(or $(IN),$(MESHES))

SWEEPTIME ?= 10m
sweep: bin/replay base-packages ## Try new seeds and schedules for SWEEPTIME or ROUNDS; RUN='.*' runs all mesh tests
	@bin/replay -run '^($(or $(RUN),$(STORY)))$$' -schedule '$(SCHEDULE)' $(if $(ROUNDS),-rounds $(ROUNDS),-for $(SWEEPTIME)) \
	  -seed '$(SEED)' -same $(or $(SAME),1) $(or $(IN),$(if $(RUN),$(MESHES),./node/meshtest))

test-web: $(WEB_CHECKED)
	cd client/web && $(NPM) test --silent

test-realtime:
	@$(call realtime,,$(REALTIME)) $(if $(LONG),,$(SKIP_LONG))

test-main-path: prepare
	$(call e2e,page) -run '^TestAHostSpeaksOnOneNodeAndIsHeardOnAnother$$'

# Go's test cache does not track files outside the tools module, so these tests always run.
test-tools: packages
	cd deploy/prometheus && promtool check rules rules.yml && ls rules*_test.yml | $(ROOMY) xargs -n 1 -P 2 promtool test rules
	cd tools && $(ROOMY) $(GO) test -vet=off -count=1 ./dashboards ./logfields ./systems

ifdef ROTUNDA_THOROUGH
test-race:
	@$(RACE) $(VIRTUAL)
test-race-realtime:
	@$(call race_realtime,$(NODES) $(REALTIME))
else
test-race:
	@$(RACE) $(RACE_SHORT) $(filter-out $(REALTIME) $(NODES),$(RACED))
	@$(RACE) $(RACED_MESHES)
test-race-realtime:
	@$(call race_realtime,$(REALTIME)) $(RACE_SHORT)
	@$(call race_realtime,./control/eventlog/etcd) -test.run '^Test(Cluster|ClosesWhileAsked)$$/^(MutualTLS|LeaderKilled)$$'
endif

test-overlapped: prepare-all
	@printf '%s\n' 'nice -n 19 tools/stages packages $(BACKGROUND_STAGES)' 'tools/stages packages $(WAITING_STAGES)' | xargs -P 2 -L 1 env

test-nodes: packages
	@$(call realtime,-tags pocketsphinx,$(NODES) ./node/recognize)

test-page: prepare-all
	$(call e2e,page)

test-processes: prepare-all
	$(call e2e,system)

test-compat: prepare-all $(TESTED_RELEASES)
	$(call e2e,compat)

# Simulates a thousand meshes with injected faults. Replay a failing seed with `rotunda sim --seed N`.
test-sim: build
	$(ROOMY) bin/rotunda sim --seeds 1000

# Only `make thorough` runs these. In CI, tools/systems type-checks for Windows, TestGuide sets up a mesh as the manual says,
# and the tests of processes and of node/ops/backup grow and restore one. node/meshtest replaces its machines and migrates its settings.
DEPLOY_LONG := ^Test(WindowsArchive|Reproducible|Readme|AMeshGrows|SecondDay)$$

# Checks the systemd unit, the container file, the compose file and the Helm chart.
# systemd-analyze only warns about unknown keys, so any output fails the check, except for two keys that are newer than
# Debian's systemd. /bin/true stands in for the binary, which need not be installed.
test-deploy: $(WEB_CHECKED) packages bin/image/usr/bin/ffmpeg
	@d=$$(mktemp -d); sed 's|/usr/local/bin/rotunda|/bin/true|' deploy/systemd/rotunda.service >$$d/rotunda.service; \
	  said=$$(systemd-analyze verify --man=no $$d/rotunda.service 2>&1 | grep -vE "Unknown key( name)? 'Restart(Steps|MaxDelaySec)'"); rm -r $$d; test -z "$$said" || { echo "$$said"; exit 1; }
	@systemd-analyze security --offline=true --threshold=20 deploy/systemd/rotunda.service 2>&1 | tail -1
	cd tools/deploy && env -u ROTUNDA_THOROUGH $(GO) test -vet=off -count=1 $(TIMEOUT) $(if $(ROTUNDA_THOROUGH),,-skip '$(DEPLOY_LONG)') ./...

# The output of the container files' ffmpeg stage. It is built again only when the script changes.
FFMPEG = $(CACHE)/ffmpeg-$(firstword $(shell cksum <deploy/container/ffmpeg.sh))
bin/image/usr/bin/ffmpeg: deploy/container/ffmpeg.sh | packages
	@test -x '$(FFMPEG)/usr/bin/ffmpeg' || { echo "Fetching and compiling the container image's ffmpeg. This takes one to three minutes."; sh $< '$(FFMPEG)'; }
	@mkdir -p bin/image && cp -R '$(FFMPEG)/.' bin/image

# Enforces the bounds on speed. It runs the packages that use internal/timing, and the tests of tools/e2e, one at a time.
TIMING_IN = $(shell git grep -l '"rotunda/internal/timing"' -- '*_test.go' ':!tools' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)
test-timing: export ENFORCE_TIMING = 1
test-timing: prepare-all ## Check the bounds on speed; use an idle machine
	$(TEST) -count=1 -p 1 -parallel 1 $(TIMING_IN)
	E2EFLAGS='-at-once 1 -run . -timeout 2h' tools/stages prepare-all test-processes test-page
	$(MAKE) test-compat E2EFLAGS='-at-once 1'

# Each entry names an image of the manual and the screenshot that it is copied from. SCREENS selects the tests that take them.
IMAGES := create:create-short host:host-with-queue-desktop-light room:two-speakers-desktop-light lobby:lobby-desktop-light \
  console:console-mesh-desktop-light embed:framed
SCREENS ?= ^Test(ReadmePicture|PageScreens|ConsoleRooms|EmbeddedPlayer)$$
screens: prepare-all ## Update docs/images; SCREENS=. also saves every other screen in artefacts/e2e
	@tools/prerequisites screens
	export ROTUNDA_PICTURES=1; $(call e2e,page) -tags screens -run '$(SCREENS)' -timeout 2h
	@set -e; for image in $(IMAGES); do cp artefacts/e2e/$${image#*:}.png docs/images/$${image%:*}.png; done
	@cp artefacts/e2e/readme.webp docs/images

# FUZZTIME counts executions, so that a slow machine tries as many inputs as a fast one.
FUZZTIME ?= 40000x
fuzz: ## Run every fuzz target for FUZZTIME, starting from the corpus in testdata/fuzz
	@set -e; for pkg in $$($(GO) list ./...); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "$$pkg $$target"; $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1x $$pkg; \
	  done; done

drill: build packages ## Check the alert rules against four simulated outages and a full mesh (20 minutes); use an idle machine
	@cd tools && $(GO) test -tags drill -c -o ../bin/drill.test ./e2e/system
	cd tools/e2e/system && E2E_INSIDE=1 GOMAXPROCS=1 ../../apart ../../../bin/drill.test \
	  -test.v -test.run '^TestOutageDrill$$' -test.parallel 4 -test.timeout 25m
	cd tools/e2e/system && E2E_INSIDE=1 ../../apart ../../../bin/drill.test -test.v -test.run '^TestCapacityDrill$$' -test.timeout 10m

KILLTIME ?= 15m
kills: ## Kill nodes repeatedly and check that no decision, webhook or recording is lost
	$(GO) test ./control -count=1 -timeout 2h -v -run '^TestKilled$$' -kill.decisions 1000000 -kill.time $(KILLTIME)
	$(GO) test ./node/feature/webhook -count=1 -timeout 2h -v -run '^TestNothingIsLostUnderKills$$' -kill.events 1000000
	$(GO) test ./node/meshtest/features -count=1 -timeout 2h -run '^TestRecordedRoomsLoseTheirHome$$' -kill.recorded 1000

FOLLOWERS ?= 100000
push-bench: build packages interop ## Notify FOLLOWERS followers through a mock push service while the sender is killed
	@cd tools && $(GO) test -vet=off -tags drill -c -o ../bin/push.test ./e2e/system
	cd tools/e2e/system && E2E_INSIDE=1 ENFORCE_TIMING=1 ../../apart ../../../bin/push.test \
	  -test.v -test.run '^TestPushCapacity$$' -push.followers $(FOLLOWERS)

# SEAWEEDFS is a directory that contains bin/weed. If it does not, micromamba installs conda-forge's build there.
SEAWEEDFS ?= $(CURDIR)/bin/seaweedfs
test-seaweedfs: ## Run the object storage tests against SeaweedFS, with and without versioning, in both URL styles
	@test -x '$(SEAWEEDFS)/bin/weed' || micromamba create -q -y -p '$(SEAWEEDFS)' -c conda-forge seaweedfs
	@$(GO) test -vet=off -c -o bin/recordings.test ./node/feature/recording/store
	cd node/feature/recording/store && PATH='$(SEAWEEDFS)/bin':"$$PATH" \
	  '$(CURDIR)/tools/apart' '$(CURDIR)/tools/seaweedfs' '$(CURDIR)/bin/recordings.test' -test.v -test.run '^TestBucket'

# KUBERNETES is a directory whose bin/ contains etcd, Kubernetes and Helm. If it does not, micromamba installs conda-forge's builds there.
KUBERNETES ?= $(CURDIR)/bin/kubernetes
$(KUBERNETES)/bin/kubelet:
	micromamba create -q -y -p '$(KUBERNETES)' -c conda-forge kubernetes-server kubernetes-node kubernetes-client kubernetes-helm etcd
test-kubernetes: $(KUBERNETES)/bin/kubelet ## Install and upgrade the Helm chart on a real Kubernetes API server
	@cd tools/deploy && $(GO) test -vet=off -tags kubernetes -c -o ../../bin/kubernetes.test .
	cd tools/deploy && PATH='$(KUBERNETES)/bin':"$$PATH" ../apart ../../bin/kubernetes.test \
	  -test.v -test.run '^TestKubernetes$$' -previous $(lastword $(RELEASES:bin/rotunda-%=%))

# GUEST=1 runs Docker in an emulated guest, which is the default if this machine has no engine. STEPS='one|mesh' selects subtests.
GUEST ?= $(shell docker info >/dev/null 2>&1 || echo 1)
GUEST_FOLDER = $(CACHE)/guest-$(firstword $(shell cksum <tools/deploy/guest.sh))
AS_ROOT = $(if $(filter 0,$(shell id -u)),,sudo)
in_lab = cd tools/deploy && $(GO) test -vet=off -tags containers -c -o ../../bin/containers.test . && $(AS_ROOT) env PATH='$(KUBERNETES)/bin':"$$PATH":/usr/sbin \
  unshare --mount --net --pid --fork --kill-child --mount-proc sh -c '"$$@"; exit $$?' sh ../../bin/containers.test -test.v -test.timeout 90m
.PHONY: guest
guest: bin/image/usr/bin/ffmpeg
	@tools/prerequisites guest
	@test -e '$(GUEST_FOLDER)/disk' || { echo "Building a Debian guest. This takes a few minutes."; $(AS_ROOT) sh tools/deploy/guest.sh '$(GUEST_FOLDER)'; }
test-containers: build bin/rotunda-07888e06 ## Run the manual's commands for containers against a real Docker engine (needs root or sudo)
	$(if $(GUEST),$(MAKE) guest)
	$(in_lab) -test.run '^TestContainers$$/($(STEPS))' $(if $(GUEST),-guest '$(GUEST_FOLDER)')
test-pod: build bin/rotunda-07888e06 guest $(KUBERNETES)/bin/kubelet ## Run and upgrade the chart's pod under a kubelet in an emulated guest
	$(in_lab) -test.run '^TestPod$$' -guest '$(GUEST_FOLDER)'

# An earlier release is built once, from its commit.
$(RELEASES): bin/%: $(CACHE)/%
	@mkdir -p bin && cp '$<' $@
$(CACHE)/rotunda-%:
	@git cat-file -e $* || { echo "Earlier releases are built from the history: run git fetch --unshallow."; exit 1; }
	@d=$$(mktemp -d); trap 'rm -r $$d' EXIT; git archive $* | tar -x -C $$d && $(GO) build -C $$d -ldflags '-s -w' -o '$@' ./cmd/rotunda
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

base-packages:
	@tools/prerequisites
packages:
	@tools/prerequisites all
