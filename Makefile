# "make run" and "make test" need only Go beforehand. What else a target needs,
# it installs, and says so; it never needs anything that is not named here.
export CGO_ENABLED = 0
export GOFLAGS = -trimpath

GO = go
TOOL = $(GO) tool -modfile=tools/go.mod

# The packages of the benchmarks, without the peers' own servers: those take minutes to build.
BENCH = $$($(GO) list -find ./... | grep -v -e /cmd/comet -e /cmd/etcd)

TOGETHER = with 64 signed together
LIARS = hotstuff $(TOGETHER),pbft $(TOGETHER),tendermint $(TOGETHER),pbft,pbft behind a proxy,pbft with each command signed,CometBFT 0.40.1,CometBFT 0.40.1 tuned

# The modules that build on the library. EACH runs a command in each of them.
MODULES = adapters/hashicorp examples/sqlite
EACH = for module in $(MODULES); do (cd $$module && $(1)) || exit 1; done

PREFIX = /usr/local
SHARE = $(DESTDIR)$(PREFIX)/share

.PHONY: help build run install uninstall dist test compile-tests test-long test-examples test-library test-upgrade matrix open-network programs lint vuln mutants seeds soak disk-faults disk-faults-etcd kubernetes kubernetes-restore kubernetes-restore-short kubernetes-server fuzz spec race bench bench-docs bench-protocols bench-parts bench-backup bench-oracle bench-gas bench-redis clean etcdctl prometheus ip chromium types databases contract

help: ## what there is to make
	@grep -E '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 12

# Git refuses a clone that belongs to another user. The binary then has no version, but it can be built.
build: ## the one binary, bin/althing
	$(GO) build $$(git rev-parse HEAD >/dev/null 2>&1 || echo -buildvcs=false) -o bin/althing ./cmd/althing

run: build ## a durable three-node cluster on this machine, its data in ./data
	./bin/althing up --data data

# Root often has no Go: "make build" as a user, then "sudo make install".
install: ## the binary with its manual page and completion, below PREFIX (/usr/local)
	@if command -v $(GO) >/dev/null; then $(MAKE) build; fi
	@test -x bin/althing || { echo "there is no bin/althing: run make build as a user who has Go" >&2; exit 1; }
	install -D -m 755 bin/althing $(DESTDIR)$(PREFIX)/bin/althing
	install -d $(SHARE)/man/man1 $(SHARE)/bash-completion/completions $(SHARE)/zsh/site-functions \
		$(SHARE)/fish/vendor_completions.d
	umask 022 && bin/althing man > $(SHARE)/man/man1/althing.1
	umask 022 && bin/althing completion bash > $(SHARE)/bash-completion/completions/althing
	umask 022 && bin/althing completion zsh > $(SHARE)/zsh/site-functions/_althing
	umask 022 && bin/althing completion fish > $(SHARE)/fish/vendor_completions.d/althing.fish

uninstall: ## what "make install" installed
	rm -f $(DESTDIR)$(PREFIX)/bin/althing $(SHARE)/man/man1/althing.1 $(SHARE)/bash-completion/completions/althing \
		$(SHARE)/zsh/site-functions/_althing $(SHARE)/fish/vendor_completions.d/althing.fish

dist: ## archives, Debian packages and container images for amd64 and arm64, in ./dist
	cd tools && $(GO) run ./dist

# All tests share the one binary. Four packages run at a time, because the tests of clusters mostly wait. Lint has run vet.
TEST = TEST_BINARY=$(CURDIR)/bin/althing $(GO) test -vet=off -p 4

# The tests in tools read the module around them, which the cache of results does not notice: hence -count=1.
test: etcdctl ip prometheus chromium lint build ## lint and all tests, with short campaigns
	$(TEST) -short -timeout 20m ./...
	cd tools && $(TEST) -short -count=1 ./...
	$(call EACH,$(TEST) -short ./...)

compile-tests: # into the build cache
	$(GO) list -test -export ./... >/dev/null
	cd tools && $(GO) list -test -export ./... >/dev/null
	$(call EACH,$(GO) list -test -export ./... >/dev/null)

test-long: etcdctl ip prometheus chromium build matrix ## all tests with full campaigns, upgrades, packages and the matrix
	$(TEST) -timeout 60m ./...
	$(TEST) -timeout 20m ./cmd/althing -run TestRandomProofs -random-proofs 10
	cd tools && $(TEST) -count=1 -timeout 30m ./...
	$(call EACH,$(TEST) ./...)

test-library: ## the library under power losses, and the SQLite example under 200 kills
	$(TEST) -count=1 -timeout 30m -v . -run TestPowerLoss -power-losses 30
	cd examples/sqlite && $(TEST) -count=1 -timeout 30m -v . -run TestKills -kills 200

test-upgrade: etcdctl build ## members of both releases beside current ones; part of test-long
	$(TEST) -timeout 20m ./internal/e2e -run 'TestUpgrade|TestAddBesideOlder'

MODES = all
matrix: etcdctl build ## every procedure in every mode, or in MODES=main or MODES=raft,pbft; docs/reference/capabilities.md
	$(TEST) -count=1 -timeout 90m -v -parallel 3 ./internal/e2e -run 'TestMatrix$$' -matrix $(MODES)

lint: types ## gofmt, go vet, staticcheck, and the types of the pages' scripts
	@unformatted=$$(gofmt -l .); test -z "$$unformatted" || { echo "not gofmt-ed: $$unformatted" >&2; exit 1; }
	$(GO) vet ./...
	$(TOOL) staticcheck ./...
	$(GO) vet -tags=bubble ./sim/wholecluster/bubble
	cd tools && $(GO) vet ./... && $(GO) tool staticcheck ./...
	cd bench && $(GO) vet $(BENCH) && $(GO) tool -modfile=../tools/go.mod staticcheck $(BENCH)
	$(call EACH,$(GO) vet ./... && $(GO) tool -modfile=../../tools/go.mod staticcheck ./...)
	cd bench/dragonboat && $(GO) vet .

# $(call install-debian,TEST,PACKAGES) installs packages of Debian unless the test succeeds.
install-debian = @{ $(1); } >/dev/null 2>&1 && exit 0; \
	echo "installing: apt-get install $(2)"; \
	if [ "$$(id -u)" = 0 ]; then as=; else as=sudo; fi; \
	{ $$as apt-get update -qq && $$as apt-get install -y -qq --no-install-recommends $(2); } >/dev/null \
	|| { echo "make $@ needs these packages: apt-get install $(2)" >&2; exit 1; }

etcdctl: # the end-to-end tests use Debian's, unmodified
	$(call install-debian,command -v etcdctl,etcd-client)

ip: # tests have members in network namespaces
	$(call install-debian,command -v ip,iproute2)

chromium: # tests look at the pages in it
	$(call install-debian,command -v "$$CHROMIUM" || command -v chromium || command -v chromium-browser || command -v google-chrome,chromium)

types: # of the pages' scripts, which say them in JSDoc; the compiler changes nothing
	$(call install-debian,command -v npm,npm)
	cd tools/tsc && npm ci --silent --no-audit --no-fund
	tools/tsc/node_modules/.bin/tsc --project internal/webui

# They take their time, and PostgreSQL is more than a developer may want to have installed.
programs: etcdctl databases types build ## unmodified Patroni, PostgreSQL, Redis, applications of etcd and Redis clients, and an EVM node; installs them
	$(call install-debian,/usr/bin/python3 -c "import etcd3gw",python3-etcd3gw)
	$(call install-debian,/usr/bin/python3 -c "import redis",python3-redis)
	cd internal/e2e/testdata/node && npm ci --silent --no-audit --no-fund
	tools/tsc/node_modules/.bin/tsc --project internal/e2e/testdata/node
	$(EVM_NODE)
	$(CONTRACT)
	$(TEST) -count=1 -timeout 10m -v -parallel 6 -run TestProgram ./internal/e2e -programs

EVM_NODE = cd internal/e2e/testdata/evm && npm ci --silent --no-audit --no-fund --ignore-scripts
CONTRACT = cd oracle/evm/contract && npm ci --silent --no-audit --no-fund --ignore-scripts && cd .. && \
	go test -count=1 -run TestCompiledContract . -solc contract/node_modules/.bin/solcjs
contract: ## compile the oracle's Solidity contract into the file that is embedded
	$(CONTRACT) -update

databases:
	$(call install-debian,ls /usr/lib/postgresql/*/bin/initdb && command -v patroni,patroni python3-etcd postgresql)
	$(call install-debian,command -v redis-server,redis-server)

RUNS = 1
test-examples: databases build ## every example of "althing test", RUNS times; installs etcd and ZooKeeper too
	$(call install-debian,command -v etcd,etcd-server)
	$(call install-debian,test -f /usr/share/java/zookeeper.jar && /usr/bin/python3 -c "import kazoo",zookeeper python3-kazoo)
	$(TEST) -count=1 -timeout 0 -v -parallel 4 -run TestProgramExamples ./internal/e2e -programs -examples $(RUNS)

# Debian's package is only unpacked: installed, it would begin to run as a service. Elsewhere, a test says that it is skipped.
prometheus:
	@command -v prometheus >/dev/null && command -v promtool >/dev/null && exit 0; \
	test -x bin/prometheus/usr/bin/promtool && exit 0; \
	command -v apt-get >/dev/null || { echo "there is no apt-get: install prometheus yourself to test monitoring/"; exit 0; }; \
	echo "unpacking Debian's prometheus into bin/prometheus"; \
	if [ "$$(id -u)" = 0 ]; then as=; else as=sudo; fi; \
	mkdir -p bin/prometheus && cd bin/prometheus && \
	{ apt-get download -qq prometheus || { $$as apt-get update -qq && apt-get download -qq prometheus; }; } >/dev/null 2>&1 && \
	dpkg-deb -x prometheus_*.deb . && rm prometheus_*.deb \
	|| { echo "make test needs prometheus: apt-get install prometheus" >&2; exit 1; }

vuln: ## govulncheck; needs the internet, for its database
	$(TOOL) govulncheck ./...

mutants: etcdctl ## every deliberate mistake of internal/lint/mutants.txt must be found; internal/lint/mutants.md, or PART=I/N
	$(GO) test ./internal/lint -run 'TestMutants$$|TestExplored$$' -mutants $(if $(PART),-part $(PART),-table internal/lint/mutants.md) -count=1 -v -timeout 90m

seeds: ## 10,000 seeds of raft, and 1,000 of each of the others, under all faults
	$(GO) test ./protocol -run 'TestSeeds$$/^raft$$' -seeds 10000 -seconds 20 -v -timeout 60m
	$(GO) test ./protocol -run 'TestSeeds$$' -skip 'TestSeeds$$/^raft$$' -seeds 1000 -v -timeout 120m
	$(GO) test ./sim/oraclesim -run TestSeeds -seeds 10000 -v -timeout 30m
	$(GO) test ./sim/cluster -seeds 1000 -v -timeout 60m

open-network: build ## a proof-of-work network of real processes grows from 2 to 12 miners, and shrinks to 3
	$(TEST) -count=1 -timeout 30m -v ./internal/e2e -run 'TestOpenNetwork$$'

MINUTES = 10
SEED = 1
soak: ## whole clusters under faults, for MINUTES of CPU in each of MODES; resumable; PART=I/N; docs/testing/whole-clusters.md
	$(GO) test -c -vet=off -tags=bubble -ldflags=-checklinkname=0 -o bin/soak.test ./sim/wholecluster/soak
	bin/soak.test -test.run 'TestSoak$$' --dir '$(CURDIR)/bin/soak' --mode '$(or $(MODES),all)' --minutes '$(MINUTES)' --seed '$(SEED)' \
		$(if $(PART),--part '$(PART)') $(if $(RETRY),--retry '$(RETRY)')

ROUNDS = 100
disk-faults: build ## ROUNDS of damage to the files of real members, from SEED on; docs/testing/disk-faults.md
	$(TEST) -count=1 -timeout 90m -v ./internal/e2e -run 'TestDiskFaults$$' -disk-rounds $(ROUNDS) -disk-seed $(SEED)

disk-faults-etcd: build ## the same storage faults on etcd and Althing, as a table; builds etcd; needs root for the hung disk
	cd bench && $(GO) build -o ../bin/etcd ./cmd/etcd
	$(TEST) -count=1 -timeout 30m -v ./internal/e2e -run 'TestDiskFaultsBesideEtcd$$' -etcd '$(CURDIR)/bin/etcd'

kubernetes: ## the storage tests of Kubernetes against clusters of ranges; downloads them into bin/kubernetes
	tools/kubernetes/run.sh bin/kubernetes

# KUBE_BIN is the directory of kube-apiserver and kube-controller-manager. By default it is the one on PATH, or else
# conda-forge's build is installed below bin.
KUBE_VERSION = 1.34.3
KUBE_INSTALLED = $(CURDIR)/bin/kubernetes-server-$(KUBE_VERSION)
KUBE_BIN ?= $(or $(dir $(shell command -v kube-apiserver)),$(KUBE_INSTALLED)/bin)
KUBE_TEST = $(TEST) -count=1 -timeout 20m -v ./internal/e2e -run TestKubernetesRestore -kube-bin '$(abspath $(KUBE_BIN))'

# S3 may name a server to use in place of gofakes3: s3://BUCKET?endpoint=URL, with althing-test as access key and secret.
kubernetes-restore: kubernetes-server build ## a real control plane with 5,000 objects, through a point-in-time restore from S3
	$(KUBE_TEST) $(if $(S3),-kube-s3 '$(S3)')

kubernetes-restore-short: kubernetes-server build ## the same with 300 objects, and without ranges
	$(KUBE_TEST) -short

kubernetes-server:
	@test -x '$(KUBE_BIN)/kube-apiserver' && test -x '$(KUBE_BIN)/kube-controller-manager' && exit 0; \
	test '$(KUBE_BIN)' = '$(KUBE_INSTALLED)/bin' \
	|| { echo "$(KUBE_BIN) lacks kube-apiserver or kube-controller-manager: set KUBE_BIN to a directory with both" >&2; exit 1; }; \
	command -v micromamba >/dev/null \
	|| { echo "there is no micromamba to install kube-apiserver and kube-controller-manager: install it, or set KUBE_BIN to their directory" >&2; exit 1; }; \
	echo "installing conda-forge's kubernetes-server into $(KUBE_INSTALLED)"; \
	micromamba create -q -y -p '$(KUBE_INSTALLED)' --override-channels -c conda-forge kubernetes-server=$(KUBE_VERSION)

race: ## the tests of the packages that have goroutines, under the race detector; needs gcc
	CGO_ENABLED=1 $(GO) test -race -timeout 20m . ./server/... ./internal/load ./explore/...

FUZZTIME ?= 30s
fuzz: ## every decoder, half a minute each (FUZZTIME)
	@for pkg in $$($(GO) list ./...); do \
		for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
			echo "$$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
		done; \
	done

# An instance is named after its module: Raft-crash.cfg is of Raft.tla.
spec: ## all instances of the specifications, with TLC; TLA2TOOLS names its jar
	@test -n "$(TLA2TOOLS)" || { echo "make spec: nothing was checked: set TLA2TOOLS to tla2tools.jar (spec/README.md)" >&2; exit 1; }
	@command -v java >/dev/null || { echo "make spec: nothing was checked: there is no java" >&2; exit 1; }
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && cd spec && for c in *-*.cfg; do \
		echo "$$c"; java -XX:+UseParallelGC -cp "$(abspath $(TLA2TOOLS))" tlc2.TLC -lncheck final -noGenerateSpecTE \
			-metadir "$$dir" -config $$c $${c%%-*} > "$$dir/log" 2>&1 || { cat "$$dir/log"; exit 1; }; \
		grep -E '^[0-9].* 0 states left|depth of' "$$dir/log"; \
	done

bench: ## ours and the best peers, measured side by side; see docs/performance.md
	cd bench && $(GO) run ./cmd/compare

bench-docs: ## the same, and its tables into docs/performance.md
	cd bench && $(GO) run ./cmd/compare --parts api --measure 3s --into ../docs/performance.md --mark api
	cd bench && $(GO) run ./cmd/compare --parts kubernetes --rounds 1 --measure 10s --into ../docs/performance.md --mark kubernetes
	cd bench && $(GO) run ./cmd/compare --parts apiserver --rounds 1 --into ../docs/performance.md --mark apiserver
	cd bench && $(GO) run ./cmd/compare --parts stored --rounds 1 --measure 30s --into ../docs/performance.md --mark stored
	cd bench && $(GO) run ./cmd/compare --parts ranges --rounds 1 --measure 30s --into ../docs/performance.md --mark ranges
	cd bench && $(GO) run ./cmd/compare --parts solo,floor,durable,groups --in-flight 1,64,1000 --ready 8s --measure 2s --into ../docs/performance.md
	cd bench && $(GO) run ./cmd/compare --parts large --rounds 1 --measure 8s --into ../docs/performance.md --mark large
	cd bench && $(GO) run ./cmd/compare --parts liars --rounds 1 --ready 5s --measure 10s --systems "$(LIARS)" --into ../docs/performance.md --mark liars
	cd bench && $(GO) run ./cmd/compare --parts objects --rounds 1 --ready 8s --measure 30s --into ../docs/performance.md --mark objects

bench-protocols: ## the protocols side by side, measured and simulated; tables into docs/performance.md
	cd bench && $(GO) run ./cmd/compare --parts protocols --in-flight 1,1000 --into ../docs/performance.md --mark protocols

bench-parts: ## the packages that stand by themselves; tables into docs/internals/benchmarks.md
	cd bench && $(GO) run ./cmd/parts --into ../docs/internals/benchmarks.md

bench-backup: build ## what continuous backup costs of the throughput of puts; docs/operating/continuous-backup.md
	$(TEST) -count=1 -timeout 20m -v ./internal/e2e -run TestContinuousBackupCost -backup-cost 6

bench-oracle: build ## oracle networks of 4 and 31 operators; a table into docs/operating/oracle.md
	cd bench && $(GO) run ./cmd/oracle --into ../docs/operating/oracle.md

LIBOCR = github.com/smartcontractkit/libocr@v0.0.0-20260810200708-618b5bf7f342
bench-gas: ## the gas of the oracle's contract beside Chainlink's OCR2Aggregator; docs/operating/oracle-chains.md
	$(EVM_NODE)
	$(GO) mod download $(LIBOCR)
	$(TEST) -count=1 -timeout 5m -v ./internal/e2e -run TestOracleGas -programs -libocr "$$($(GO) env GOMODCACHE)/$(LIBOCR)"

bench-redis: build ## redis-benchmark against one member, three members and redis-server; a table into docs/performance.md
	$(call install-debian,command -v redis-server && command -v redis-benchmark,redis-server redis-tools)
	cd bench && $(GO) run ./cmd/redis --into ../docs/performance.md

clean: ## everything that was built
	rm -rf bin dist
