# Rotunda. `make run` and `make test` are enough on a fresh machine with git, make, Go and Node.js; what else they need
# (packages of npm and Go, and for the tests a browser and a speech synthesiser) they fetch themselves.

GO       ?= go
NPM      ?= npm
VERSION  := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
REVISION := $(shell git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
LDFLAGS  := -s -w -X main.linkedVersion=$(VERSION) -X main.linkedRevision=$(REVISION)
# In executions: by the clock Go 1.26 fails now and then when time is up (go.dev/issue/75804).
FUZZTIME ?= 40000x
export CGO_ENABLED ?= 0
# One way to compile for the binary, the tests and the linters: Go keeps what it has compiled, for another checkout too.
export GOFLAGS := -trimpath -buildvcs=false $(GOFLAGS)
# Each process of a test with -race would sleep for a second at its end.
export GORACE ?= atexit_sleep_ms=0

.PHONY: run test check build release web bench soak mutes loss kills scale thorough screens fuzz fmt clean lint compiled test-timed test-computing test-go test-virtual test-raced test-counting test-nodes test-parts test-sim test-web test-deploy test-e2e test-seaweedfs packages interop reference
.DEFAULT_GOAL := build

run: build ## three regions on this machine, each with its web page
	bin/rotunda up $(UPFLAGS)

build: web ## the one static binary, bin/rotunda
	@test -e bin/rotunda || echo "Fetching Go packages and compiling some 800 of them: one to five minutes, this first time only."
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/rotunda ./cmd/rotunda

# dist/: archives, packages, an SBOM for each, and the hashes. The same tree, version and Go make the same bytes anywhere.
release: web
	cd tools/deploy && $(GO) run . -version '$(VERSION)' -revision '$(REVISION)' -time $$(git log -1 --format=%ct)

# The web client: sources and lock file are committed, packages and bundle are not.
WEB_SOURCES := $(shell find node/web -path node/web/node_modules -prune -o -path node/web/dist -prune -o -type f -print)
web: node/web/dist/index.html
node/web/node_modules/.package-lock.json: node/web/package.json node/web/package-lock.json
	@echo "Fetching what builds the web page (npm): about half a minute."
	cd node/web && $(NPM) ci --no-audit --no-fund --loglevel=error
	@touch $@
node/web/dist/index.html: node/web/node_modules/.package-lock.json $(WEB_SOURCES)
	cd node/web && $(NPM) run --silent build
	@touch $@

# Without -shuffle Go remembers which packages passed, and tests those that a change can have touched. `make test AGAIN=-count=1` tests them all.
AGAIN ?=
# Tests and their linker have memory to spare, so they collect less garbage. The nodes of tools/e2e and tools/deploy keep their own setting.
ROOMY := env GOGC=300
TEST   = $(ROOMY) $(GO) test -vet=off $(AGAIN) -timeout 60m
# The longest of the packages that run in real time takes four minutes on a busy machine. One that hangs says where after ten.
TIMED  = $(TEST) -timeout 10m
# Tests that listen in real time come first. REST yields to them, and SPARE takes only the time that nothing else wants.
REST  := nice -n 15
SPARE := nice -n 19 $(if $(shell command -v chrt),chrt --idle 0)
# $(call together,N) makes up to N targets at once.
together = MAKEFLAGS= $(MAKE) --no-print-directory --output-sync=line $(MAKEOVERRIDES) -j$(1)

# These packages only compute. The race detector would find nothing there, and takes ten times as long.
COMPUTING := . ./cascade/ask ./cascade/flood ./cascade/plan ./cascade/relay ./cascade/wire ./control/webhook/queue ./control/lobby ./control/room ./control/sanitize \
  ./node/web/preview ./node/client/console ./node/client/liveness ./node/rooms/desired ./node/media/egress ./node/media/ingest ./node/audio/jitter ./node/media/rtp ./node/media/srtp ./node/media/stun \
  ./node/audio/mix ./node/audio/opus/... ./node/audio/pcm ./node/recording/podcast ./node/rooms/presence ./node/recording/segment ./node/rooms/failover ./node/rooms/trace ./sim/...
# These run whole nodes or play sound for long. The race detector makes them four times as dear: they have it in `make thorough`, and all but
# ./node and ./node/recording in `make check`.
WHOLE := ./node ./node/rooms ./node/recording ./node/media ./node/client/bench ./cmd/rotunda
# All others have the race detector. The longest are jobs of their own, and so is ./cascade/link, which has another priority.
RACED = $$($(GO) list ./... | grep -vxF "$$($(GO) list $(WHOLE) $(COMPUTING))")
LONGEST := ./control/eventlog/etcd ./control ./control/api ./control/webhook ./cascade/link
# These run in virtual time, so they can wait for time that nothing else wants.
VIRTUAL := ./cascade
# These tests of raced packages count frames or events over a long time. They have the race detector in `make thorough` only.
COUNTING := '^Test(PriceOfTwoWays|RegularWordKeepsLinks|Repair|RepairByAsking|RoomsHaveAnEnd|RoomsAreKept|AYearOfRoomsFits|MendingChanges|APlayerKeepsTime|NothingIsLostUnderKills|AnEndpointThatWasAwayGetsEverything)$$'
COUNTING_IN = $$(git grep -lE "$$(echo $(COUNTING) | sed 's/^^/^func /; s/$$$$/[(]/')" '*_test.go' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)

# What differs from SINCE has changed: by default the work that is not committed, or the last commit if there is none.
SINCE ?= $(if $(shell git status --porcelain),HEAD,HEAD~)
CHANGED = $(filter $(shell { git diff --name-only $(SINCE); git ls-files --others --exclude-standard; } | sed -E 's,/(testdata/.*|[^/]*)$$,,; s,^,rotunda/,'),$(shell $(GO) list ./...))
PLAIN = $(shell $(GO) list $(COMPUTING) ./node ./node/recording)
SHARED = -short -p 1 -exec '$(CURDIR)/tools/shares'
check: web ## the quick loop: format, vet, architecture, and the tests of the packages that changed
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet ./...
	@$(TEST) $(SHARED) . $(filter $(PLAIN),$(CHANGED))
	@set -- $(filter-out $(PLAIN),$(CHANGED)); test $$# = 0 || CGO_ENABLED=1 $(TEST) -race $(SHARED) -skip $(COUNTING) "$$@"

test: build packages interop compiled ## every test, in a real browser too
	+@$(call together,2) test-timed test-computing

# Earlier releases that tests run beside this one.
RELEASES := bin/rotunda-previous bin/rotunda-c6622a6

# Everything is compiled first: a compiler makes the machine stand still now and then, and tests that listen hear that.
compiled: lint $(RELEASES)
	@$(GO) list -export -test -deps ./... >/dev/null
	@CGO_ENABLED=1 $(GO) list -race -export -test -deps $(RACED) >/dev/null
	@GOOS=windows GOARCH=amd64 $(GO) list -export -deps ./cmd/rotunda >/dev/null
	@cd tools && $(GO) list -export -test -deps ./... >/dev/null
	@cd tools/deploy && $(GO) vet ./... && $(GO) list -export -test -deps ./... >/dev/null
	@echo "Everything is compiled. The tests begin."

# The tests that wait for clocks and sockets: first the packages, each job in a network of its own, then browsers.
test-timed:
	+@$(call together,4) test-nodes test-parts test-raced $(LONGEST:./%=raced/%) test-counting
	+@$(call together,2) test-e2e test-deploy

test-computing:
	+@$(call together,2) test-go test-virtual test-sim test-web

test-web: web
	cd node/web && $(REST) $(NPM) run --silent check && $(REST) $(NPM) test --silent

# Alert rules, by the tool that reads them; the unit; the container file, the compose file and the chart by their tools' libraries.
test-deploy: web packages
	@cd deploy/prometheus && promtool check rules rules.yml && $(REST) $(ROOMY) promtool test rules rules_test.yml rules_days_test.yml
	@# systemd only warns of a key that it does not know, so its words are what fails; two keys are newer than Debian's. The binary need not be
	@# installed here.
	@d=$$(mktemp -d); sed 's|/usr/local/bin/rotunda|/bin/true|' deploy/systemd/rotunda.service >$$d/rotunda.service; \
	  said=$$(systemd-analyze verify --man=no $$d/rotunda.service 2>&1 | grep -vE "Unknown key( name)? 'Restart(Steps|MaxDelaySec)'"); rm -r $$d; test -z "$$said" || { echo "$$said"; exit 1; }
	@systemd-analyze security --offline=true --threshold=20 deploy/systemd/rotunda.service 2>&1 | tail -1
	cd tools/deploy && $(GO) test -vet=off -count=1 -timeout 30m ./...

# Go does not see what the tools read outside their own module, so their tests always run.
test-go: web
	$(SPARE) $(TEST) -p 1 $(COMPUTING)
	cd tools && $(SPARE) $(TEST) -count=1 ./dashboards ./systems

RACE = CGO_ENABLED=1 $(REST) tools/apart $(TIMED) -race -p 1 -parallel 4 -skip $(COUNTING)
# A link on a real socket soon gives up a silent peer, so these tests cannot yield to others.
raced/cascade/link: REST :=
raced/%: web
	@$(RACE) ./$*
test-raced: web
	@$(RACE) $$(printf '%s\n' $(RACED) | grep -vxF "$$($(GO) list $(LONGEST) $(VIRTUAL))")
test-virtual: web
	@CGO_ENABLED=1 $(SPARE) $(TEST) -race -skip $(COUNTING) $(VIRTUAL)
test-counting: web
	@$(REST) tools/apart $(TIMED) -p 1 -run $(COUNTING) $(COUNTING_IN)

test-nodes: web
	tools/apart $(TIMED) ./node
test-parts: web
	tools/apart $(TIMED) -p 1 $(filter-out ./node,$(WHOLE))

lint: web bin/staticcheck
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted"; exit 1; }
	$(GO) vet ./...
	bin/staticcheck ./...
	cd tools && $(GO) vet ./... && ../bin/staticcheck ./...

bin/staticcheck: tools/go.mod
	cd tools && $(GO) build -o ../bin/staticcheck honnef.co/go/tools/cmd/staticcheck

# The release before this one, without its web client: the other half of a rolling upgrade. Raise it with every release.
PREVIOUS := 97ac4c29c55b607629dc47a85ecd57f04901f5ed
bin/rotunda-c6622a6: PREVIOUS := c6622a6973ef
$(RELEASES): Makefile
	@git cat-file -e $(PREVIOUS) || { echo "The previous release is built from the history: run git fetch --unshallow."; exit 1; }
	@d=$$(mktemp -d); trap 'rm -r $$d' EXIT; git archive $(PREVIOUS) | tar -x -C $$d && $(GO) build -C $$d -ldflags '-s -w' -o '$(CURDIR)/$@' ./cmd/rotunda

# The whole, with real processes: heavy test tools live in a module of their own. E2EFLAGS=-v says what each test takes.
test-e2e: build $(RELEASES) packages interop
	cd tools && $(GO) test -vet=off -count=1 -timeout 60m $(E2EFLAGS) ./e2e

screens: build $(RELEASES) packages interop ## a picture of every screen, on a phone and a desktop, light and dark, in English and Arabic: artefacts/e2e
	cd tools && ROTUNDA_PICTURES=1 $(GO) test -vet=off -count=1 -timeout 60m $(E2EFLAGS) ./e2e

# What draws its cases at random draws ten times as many, and more, and what fails is tried at more moments. For a night, or before a release.
thorough: web
	CGO_ENABLED=1 ROTUNDA_THOROUGH=1 $(GO) test -race -vet=off -count=1 -shuffle=on -p 1 -timeout 3h ./...
	ROTUNDA_THOROUGH=1 $(MAKE) test-e2e

# WebRTC stacks and WHEP players of other people, from npm: they play a room in tools/e2e.
interop: tools/interop/node_modules/.package-lock.json
tools/interop/node_modules/.package-lock.json: tools/interop/package.json tools/interop/package-lock.json
	cd tools/interop && $(NPM) ci --no-audit --no-fund --loglevel=error
	@touch $@

# A thousand simulated meshes in which everything fails; a seed that breaks a rule is printed, and `rotunda sim --seed N` runs it again.
test-sim: build
	$(SPARE) $(ROOMY) bin/rotunda sim --seeds 1000

scale: web ## one room with a million listeners on paper: docs/scale.md and its pictures
	$(GO) run ./cmd/rotunda sim scale --out docs

bench: build ## figures against the goals, into docs/performance.md
	cd tools && $(GO) run ./figures

SOAKTIME ?= 30m
soak: build ## half an hour of one room: does anything grow?
	cd tools && SOAKTIME=$(SOAKTIME) $(GO) run ./figures soak

MUTES ?= 10000
mutes: build ## ten thousand mutes: how soon is nothing more heard?
	cd tools && MUTES=$(MUTES) $(GO) run ./figures enforcement

KILLTIME ?= 15m
kills: build packages ## who decides, who sends webhooks and who records, killed again and again: is anything lost?
	$(GO) test ./control -count=1 -timeout 2h -v -run '^TestKilled$$' -kill.decisions 1000000 -kill.time $(KILLTIME)
	$(GO) test ./control/webhook -count=1 -timeout 2h -v -run '^TestNothingIsLostUnderKills$$' -kill.events 1000000
	cd tools && $(GO) test ./e2e -count=1 -timeout 2h -v -run '^TestRecordedRoomsLoseTheirHome$$' -kill.recorded 1000

# SEAWEEDFS is a directory with bin/weed. If it has none, micromamba installs conda-forge's build there.
SEAWEEDFS ?= $(CURDIR)/bin/seaweedfs
test-seaweedfs: ## the tests of object storage against SeaweedFS, in a plain and in a versioned bucket
	@test -x '$(SEAWEEDFS)/bin/weed' || micromamba create -q -y -p '$(SEAWEEDFS)' -c conda-forge seaweedfs
	@$(GO) test -vet=off -c -o bin/recordings.test ./node/recording
	cd node/recording && PATH='$(SEAWEEDFS)/bin':"$$PATH" ../../tools/apart ../../tools/seaweedfs ../../bin/recordings.test -test.v -test.run '^TestBucket'

reference: ## docs/reference/config.md from the Config type
	$(GO) test ./node/config -count=1 -run '^TestReference$$' -update

FRAMES ?= 1000000
loss: ## what is missing and how late on links that lose packets, into docs/loss.md
	$(GO) test ./cascade/link -count=1 -timeout 3h -run '^TestLossTable$$' -loss.table $(CURDIR)/docs/loss.md -loss.frames $(FRAMES)

# Every fuzz target for FUZZTIME each, on the corpus that is kept under testdata/fuzz.
fuzz: web
	@set -e; for pkg in $$($(GO) list ./...); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "$$pkg $$target"; $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1x $$pkg; \
	  done; done

# What the tests run: Debian's packages, each behind its program, its folder or, in PostScript's words, its font. Elsewhere install these yourself, the
# programs in PATH.
PACKAGES := fc-list:fontconfig DejaVuSans:fonts-dejavu-core NotoSans-Regular:fonts-noto-core \
  chromium-headless-shell:chromium-headless-shell firefox-esr:firefox-esr espeak-ng:espeak-ng ip:iproute2 tmux:tmux systemd-analyze:systemd promtool:prometheus etcd:etcd-server rpm:rpm \
  /usr/sbin/nft:nftables /usr/sbin/squid:squid /usr/sbin/nginx:nginx-light caddy:caddy \
  /usr/lib/python3/dist-packages/jwt:python3-jwt /usr/lib/python3/dist-packages/cryptography:python3-cryptography
APT := $(if $(shell id -u | grep '^0$$'),,sudo )env DEBIAN_FRONTEND=noninteractive apt-get
packages:
	@missing=; for p in $(PACKAGES); do command -v $${p%:*} >/dev/null || test -e $${p%:*} || fc-list -q :postscriptname=$${p%:*} 2>/dev/null || missing="$$missing $${p#*:}"; done; \
	  test -z "$$missing" || { echo "installing$$missing"; $(APT) update -qq && $(APT) install -y -qq --no-install-recommends $$missing >/dev/null; }

fmt:
	gofmt -w $$(git ls-files '*.go')

clean:
	rm -rf bin dist node/web/dist/* node/web/node_modules tools/interop/node_modules artefacts
