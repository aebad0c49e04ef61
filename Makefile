# Squall's commands. `make help` lists them.

# Clones share the builds of dependencies: unless it is set, Cargo's target directory is outside of them.
export CARGO_TARGET_DIR ?= $(HOME)/.cache/squall/target
CARGO ?= cargo
# Data directory of `make run`.
DATA_DIR ?= $(HOME)/.local/share/squall
# Address on which `make run` listens instead of the usual ports, such as 127.0.0.1:8081.
LISTEN ?=

# Processor of the packages of `make dist` and `make release`: x86_64 or aarch64, by default this machine's.
ARCH ?=

# Git tag that `make release` must match, such as v1.2.3.
export TAG ?=

# Settings of `make differential`: by default it compares all kinds, with a new seed.
KIND ?=
SEED ?=
CASES ?= 100000

# What `make test-versions` tests, such as `redis cluster`; everything by default.
SERVERS ?=

# Parts of the names of the Rust tests that `make test` builds and runs instead of its usual ones.
ONLY ?=

# Commit whose later changes `make test-changed` tests; by default origin/main, or else main.
SINCE ?=

# With 1, a test target runs only what its last run hasn't passed, unless a file has changed since.
export RESUME ?=

# The checks of jepsen/lab/checks that `make test-hosts` runs.
CHECKS ?= single patch certificate cluster coldstart failover recover grow operate servers mongodb rabbitmq

# What `make bench` measures, such as `latency cluster-failover`; by default the main figures.
PARTS ?=

# Length of `make soak`.
HOURS ?= 8

# Length of `make safeguards`, and of `make fuzz` for each target. Its targets, such as `yaml jinja`; all by default.
MINUTES ?= 20
TARGETS ?=

.PHONY: help deps build dist run compare cluster cluster-down check test test-changed
.PHONY: test-long test-cases test-faults test-operators test-browser test-slow
.PHONY: test-released test-released-quick test-hosts test-ci test-all test-crates test-dist release
.PHONY: safeguards test-versions test-shards test-cgroups test-kubernetes differential fuzz jepsen-quick jepsen soak bench lint fix web-types

EVERYDAY := run build check test test-changed fix
describe = sed -n 's/^\($(1)\):.*\#\# \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 28

help: ## Show this list
	@echo 'Everyday targets:'
	@$(foreach target,$(EVERYDAY),$(call describe,$(target));)
	@printf '\nOther targets:\n'
	@$(call describe,[a-z-]*) | grep -v $(foreach target,$(EVERYDAY),-e '^  make $(target) ')

deps: ## Install what building needs
	@scripts/deps.sh build

build: deps ## Build the web UI and the optimized programs
	@scripts/build-web.sh
	$(CARGO) build --release --locked -p squall -p st2

dist: deps ## Make packages for Debian, Red Hat, other Linux systems and containers (ARCH=aarch64)
	@scripts/deps.sh dist $(ARCH)
	@scripts/build-web.sh
	@scripts/build-dist.sh $(ARCH)

release: deps ## Check the versions and the changelog, and build all files of a release; publishes nothing
	@scripts/release.sh $(ARCH)

run: deps ## Start a single box with the demo, which responds to sample alerts; Ctrl-C stops it (LISTEN=HOST:PORT DATA_DIR=DIR)
	@scripts/build-web.sh
	@scripts/build-debug.sh
	@echo 'This build is not optimized. `make build` makes the optimized programs, for production and for measurements.'
	@exec "$(CARGO_TARGET_DIR)/debug/squall" dev --demo --log-level warn --data-dir "$(DATA_DIR)" $(if $(LISTEN),--listen $(LISTEN))

compare: deps ## Start the last release beside today's program, to give both the same input
	@scripts/compare.sh

cluster: ## Start three nodes, their servers and a load balancer on this machine, to try
	@scripts/deps.sh cluster
	@scripts/build-web.sh
	@scripts/build-debug.sh --bin servers
	@scripts/cluster.sh up

cluster-down: ## Stop what `make cluster` started
	@scripts/cluster.sh down

check: ## Run the lints and the unit tests
	@scripts/deps.sh lint
	@scripts/deps.sh test
	@scripts/test.sh lint unit

test: ## Test units, real servers, and each subject's main path with a node, hosts, a cluster and a browser (ONLY=NAME)
	@scripts/deps.sh test
	@scripts/test.sh $(if $(ONLY),only $(ONLY),main)

test-changed: ## Test what your changes can have broken, also in the long suites (SINCE=COMMIT)
	@scripts/deps.sh lint
	@scripts/deps.sh test
	@scripts/test.sh changed $(SINCE)

test-ci: ## Run what CI adds to `make test`: the lints, `make test-cases`, a short round of faults and the manual's examples
	@scripts/deps.sh lint
	@scripts/deps.sh test
	@scripts/test.sh ci

test-all: ## Run the lints, `make test`, the long suites and the quick check against the last release
	@scripts/deps.sh lint
	@scripts/deps.sh test
	@status=0; scripts/test.sh all || status=1; scripts/test-released.sh quick || status=1; exit $$status

test-long: ## Run the following five suites, side by side
	@scripts/deps.sh test
	@scripts/test.sh cases faults operators browser slow

test-cases: ## Test each subject beyond its main path
test-faults: ## Crash and disconnect nodes and servers
test-operators: ## Operate clusters: members, packs, pools, backups and restores
test-browser: ## Test the pages of the web UI beyond its main path
test-slow: ## Test large and random inputs, all versions of Python, and the manual
test-cases test-faults test-operators test-browser test-slow:
	@scripts/deps.sh test
	@scripts/test.sh $(@:test-%=%)

test-released: ## Run the last release's tests against today's programs, and upgrade a cluster from it (as root)
	@scripts/deps.sh test
	@scripts/test-released.sh

test-released-quick: ## Check the API, the SDK, the commands and a sample of usages against the releases, without building them
	@scripts/deps.sh test
	@scripts/test-released.sh quick

test-crates: deps ## Check that each crate compiles by itself, as in `cargo test -p NAME`
	@scripts/check-crates.sh

test-dist: ## Check that the packages are reproducible and that `cargo install` works (three optimized builds)
	@scripts/test-dist.sh
	@scripts/test-cargo-install.sh

safeguards: deps ## Search for violations of the safeguards with new seeds (MINUTES=20 for each model)
	. scripts/cargo.sh && SQUALL_TEST_MINUTES=$(MINUTES) \
		$(CARGO) test --workspace --locked --test safeguards -- --ignored --nocapture --test-threads 1 new_seeds

test-versions: ## Run the tests of each server with its oldest and newest version (SERVERS="redis postgres")
	@scripts/deps.sh test
	@scripts/test-versions.sh $(SERVERS)

test-shards: ## Run the tests of the store and a round of faults on a MongoDB with two shards (as root)
	@scripts/deps.sh test
	@SEED=$(SEED) scripts/test-shards.sh

test-cgroups: ## Test the resource limits of actions in a virtual machine with control groups of version 2
	@scripts/deps.sh cgroups
	@scripts/test-cgroups.sh

test-kubernetes: ## Run the pods of the Helm chart in a Kubernetes cluster on this machine (as root)
	@scripts/deps.sh kubernetes
	$(if $(SQUALL_TEST_BIN_DIR),,scripts/build-debug.sh)
	@scripts/test-helm.sh pods

test-hosts: $(if $(DIST_OUT),,dist) ## Run the playbooks on hosts booted on this machine (as root; CHECKS="failover recover")
	@scripts/deps.sh hosts
	@scripts/lint-ansible.sh
	@failed=; for check in $(CHECKS); do echo "== $$check"; jepsen/lab/checks/$$check.sh || failed="$$failed $$check"; \
		[ -z "$$failed" ] || [ -z "$$LAB_KEEP" ] || break; done; \
		[ -z "$$failed" ] || { echo "Failed checks:$$failed" >&2; exit 1; }

differential: ## Compare with the Python libraries on random cases (KIND=pattern SEED=7 CASES=100000)
	$(CARGO) run --locked -p differential -- $(KIND) $(if $(SEED),--seed $(SEED)) --cases $(CASES)

fuzz: deps ## Fuzz the parsers and evaluators with libFuzzer (MINUTES=20 TARGETS="yaml jinja")
	@scripts/fuzz.sh $$(($(MINUTES) * 60)) $(TARGETS)

jepsen-quick: ## Cause most kinds of fault once in a cluster that clients use, as `make test-faults` does (SEED=7)
	@scripts/deps.sh test
	@SEED=$(SEED) scripts/jepsen.sh quick

jepsen: ## Faults by chance for about an hour, with a backlog, a cold start, restores, each coordinator, and builds that must fail (FORMER=COMMIT to upgrade)
	@scripts/deps.sh jepsen
	@SEED=$(SEED) FORMER=$(FORMER) scripts/jepsen.sh full

soak: ## The same for hours (HOURS=8)
	@scripts/deps.sh jepsen
	@SEED=$(SEED) FORMER=$(FORMER) scripts/jepsen.sh soak $(HOURS)

bench: build ## Measure the main figures of docs/reference/benchmarks.md on this machine
	$(CARGO) build --release --locked -p benches
	scripts/bench.py run $(PARTS)

lint: ## Check format and lints
	@scripts/deps.sh lint
	@scripts/test.sh lint

fix: ## Format the Rust code
	$(CARGO) fmt --all

web-types: ## Generate the web UI's types after a change to the crate api
	scripts/build-debug.sh
	scripts/web-types.sh generate
