# Squall's commands. `make help` lists them.

# Clones share the builds of dependencies: unless it is set, Cargo's target directory is outside of them.
export CARGO_TARGET_DIR ?= $(HOME)/.cache/squall/target
CARGO ?= cargo
# Data directory of `make run`.
DATA_DIR ?= $(HOME)/.local/share/squall

# Processor of the packages of `make dist`: x86_64 or aarch64, by default this machine's.
ARCH ?=

# Settings of `make differential`: by default it compares all kinds, with a new seed.
KIND ?=
SEED ?=
CASES ?= 100000

# What `make test-versions` tests, such as `redis cluster`; everything by default.
SERVERS ?=

# Length of `make soak`.
HOURS ?= 8

# Length of `make fuzz` for each target, and the targets, such as `yaml jinja`; all of them by default.
MINUTES ?= 20
TARGETS ?=

.PHONY: help deps build dist run cluster cluster-down check test test-versions test-shards test-cgroups test-kubernetes differential fuzz jepsen-quick jepsen soak bench lint fix web-types

help: ## Show this list
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

deps: ## Install what building and testing need
	@scripts/deps.sh build

build: deps ## Build the web UI and the release binaries
	@scripts/build-web.sh
	$(CARGO) build --release --locked -p squall -p st2

dist: deps ## Make packages for Debian, Red Hat, other Linux systems and containers (ARCH=aarch64)
	@scripts/deps.sh dist $(ARCH)
	@scripts/build-web.sh
	@scripts/build-dist.sh $(ARCH)

run: build ## Start a single box with the demo, which responds to sample alerts; Ctrl-C stops it
	@exec "$(CARGO_TARGET_DIR)/release/squall" dev --demo --log-level warn --data-dir "$(DATA_DIR)"

cluster: ## Start three nodes, their servers and a load balancer on this machine, to try
	@scripts/deps.sh cluster
	$(CARGO) build --release --locked -p squall -p st2 -p servers
	@scripts/cluster.sh up

cluster-down: ## Stop what `make cluster` started
	@scripts/cluster.sh down

check: ## Check a change quickly: format, lints, and the unit tests that need no server
	@$(MAKE) --no-print-directory lint
	$(CARGO) nextest run --workspace --locked --lib --bins

test: ## Run everything that must pass: format, lints, unit and end-to-end tests
	@scripts/deps.sh test
	@scripts/test.sh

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
	$(if $(SQUALL_TEST_BIN_DIR),,$(CARGO) build --workspace --bins --locked)
	@scripts/test-helm.sh pods

differential: ## Compare with the Python libraries on random cases (KIND=pattern SEED=7 CASES=100000)
	$(CARGO) run --locked -p differential -- $(KIND) $(if $(SEED),--seed $(SEED)) --cases $(CASES)

fuzz: deps ## Fuzz the parsers and evaluators with libFuzzer (MINUTES=20 TARGETS="yaml jinja")
	@scripts/fuzz.sh $$(($(MINUTES) * 60)) $(TARGETS)

jepsen-quick: ## Cause each kind of fault once in a cluster that clients use, as `make test` does (SEED=7)
	@scripts/deps.sh test
	@SEED=$(SEED) scripts/jepsen.sh quick

jepsen: ## Faults by chance for half an hour, with each coordinator, and builds that must fail (FORMER=COMMIT to upgrade)
	@scripts/deps.sh jepsen
	@SEED=$(SEED) FORMER=$(FORMER) scripts/jepsen.sh full

soak: ## The same for hours (HOURS=8)
	@scripts/deps.sh jepsen
	@SEED=$(SEED) FORMER=$(FORMER) scripts/jepsen.sh soak $(HOURS)

bench: build ## Measure the figures of docs/reference/benchmarks.md on this machine
	$(CARGO) build --release --locked -p benches
	"$(CARGO_TARGET_DIR)/release/squall-bench"

lint: ## Check format and lints
	$(CARGO) fmt --all --check
	scripts/check-comments.sh
	scripts/lint-shell.sh
	scripts/lint-python.sh
	scripts/lint-ansible.sh
	scripts/lint-dependencies.sh
	$(CARGO) clippy --workspace --all-targets --locked -- -D warnings
	scripts/lint-rustdoc.sh

fix: ## Format
	$(CARGO) fmt --all

web-types: ## Generate the web UI's types after a change to the crate api
	$(CARGO) build --workspace --bins --locked
	scripts/web-types.sh generate
