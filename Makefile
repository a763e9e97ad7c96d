# Vicinal's commands; `make` lists them.
#
# Tests and checks share the profile `test`. Benchmarks have the profile `release`, and what is
# shipped has `dist`.
# Cargo takes the features of what is selected, so commands name the workspace, or `vicinal`
# beside a crate: with a crate alone half of the dependencies would be compiled once more.

TARGET_DIR := $(or $(CARGO_TARGET_DIR),target)
VICINAL    := $(TARGET_DIR)/release/vicinal
SHIPPED    := $(TARGET_DIR)/dist/vicinal
TESTED     := $(TARGET_DIR)/debug/vicinal
IMAGE      ?= vicinal

# All that is compiled for tests is linted on the way, which spares a pass over all code.
# EXTRA_CFLAGS is for jemalloc, as in .cargo/config.toml.
LINTED := RUSTC_WORKSPACE_WRAPPER=$(CURDIR)/.ci/rustc EXTRA_CFLAGS='-g0 -O1'
TESTS  := $(LINTED) cargo test --locked
# With a test among the targets, dependencies get the features that they have in tests.
BUILD  := $(LINTED) cargo build --workspace --profile test --locked --test tidy

# Property tests try the same cases in every run, so that a change is judged by itself.
export PROPTEST_RNG_SEED ?= 1
# `make test` takes one in so many seeds of the simulations. CI takes all.
ONE_IN ?= 5
NEED_ONE_IN = @case '$(ONE_IN)' in '' | 0* | *[!0-9]*) \
	echo 'ONE_IN is `$(ONE_IN)`; give 1 for all seeds, or 5 for a fifth of them' >&2; exit 2 ;; esac
RUNNER := $(LINTED) python3 -B tests/run.py

.DEFAULT_GOAL := help
.PHONY: help deps build dist program check check-format check-tidy test test-changed t test-build test-repeat test-features test-s3 release-check upgrade-check released-check crash hunt sim partitions drill fuzz fuzz-check gpu-compile gpu-check docs demo cluster-demo tier-demo fmt lint lint-python test-python test-typescript test-http test-milvus test-console build-all wheel bench-wheel packages packages-check workflows-check test-examples macos-check arm-check arm-packages-check deny image image-gpu deploy-check kubernetes kubernetes-check dashboards-check check-moving clean

help: ## Lists these commands
	@echo 'Vicinal: a vector similarity search database server.'
	@echo
	@sed -n 's/^\([a-z-]*\):[^#]*## \(.*\)/  make \1|\2/p' Makefile \
		| while IFS='|' read -r command text; do printf '%-26s%s\n' "$$command" "$$text"; done

deps: ## Installs what building needs (compilers, hwloc, udev, pkg-config, Python, the pinned Rust)
	@deploy/install-deps.sh

build: ## Builds an optimised binary
	@deploy/say-duration.sh build
	@deploy/install-deps.sh
	cargo build --release --workspace --bins --locked
	@echo 'built: $(VICINAL)'

dist: deps ## Builds the binary that is shipped, with link-time optimisation
	cargo build --profile dist --workspace --bins --locked
	@echo 'built: $(SHIPPED)'

program: deps ## Builds the binary and the Python module as the tests use them
	$(BUILD) --lib --bins

check: ## Checks format, the tree's rules, links and all Python, without compiling the program
	@deploy/say-duration.sh check
	@deploy/install-deps.sh
	@$(MAKE) --no-print-directory --jobs=2 --keep-going check-format check-tidy lint-python docs

# cargo warns if it finds the job server of `make --jobs`, whose pipe it is not given.
check-format:
	MAKEFLAGS= cargo fmt --all --check

check-tidy:
	MAKEFLAGS= $(TESTS) --workspace --test tidy -- --quiet

test: ## Checks format and lints, runs all tests; ONE_IN=1 takes all seeds of the simulations
	$(NEED_ONE_IN)
	@deploy/say-duration.sh test
	@deploy/install-deps.sh
	cargo fmt --all --check
	VICINAL_SEEDS_ONE_IN=$(ONE_IN) $(RUNNER)

test-changed: deps ## The same without the test programs that have passed with the same inputs
	$(NEED_ONE_IN)
	cargo fmt --all --check
	VICINAL_SEEDS_ONE_IN=$(ONE_IN) $(RUNNER) --changed

# A crate's integration tests bear its name. Three packages have theirs under another.
PROGRAM ?= $(or $(PROGRAM_$(CRATE)),$(if $(wildcard crates/$(CRATE)/tests/it tests/$(CRATE)/it),$(CRATE),lib))
PROGRAM_vicinal       := e2e
PROGRAM_tests         := tidy
PROGRAM_cluster-tests := cluster-tests
UNITS    = $(if $(filter vicinal,$(CRATE)),--workspace --bin vicinal,-p vicinal -p vicinal-$(CRATE) --lib)
SELECTED = $(if $(filter lib,$(PROGRAM)),$(UNITS),--workspace $(addprefix --test ,$(PROGRAM)))

t: ## Builds and runs one test program: CRATE=engine TEST=name, PROGRAM=lib for unit tests
	@[ -n '$(CRATE)' ] || { echo 'name a crate: make t CRATE=engine TEST=name' >&2; exit 2; }
	@[ -d 'crates/$(CRATE)' ] || [ -d 'tests/$(CRATE:-tests=)' ] || [ '$(CRATE)' = tests ] || \
		{ echo 'there is no crate $(CRATE); crates/ has $(notdir $(wildcard crates/*))' >&2; exit 2; }
	$(TESTS) $(SELECTED) --no-fail-fast -- $(TEST)

test-build: deps ## Compiles and lints all tests without running them; a warning is an error
	$(BUILD) --lib --bins --tests --examples
	$(RUNNER) --build

test-repeat: deps ## Runs all tests ROUNDS=5 times with new seeds, beside a busy core
	$(RUNNER) --repeat $(or $(ROUNDS),5)

test-features: ## Tests the engine faiss
	@deploy/install-deps.sh --faiss
	$(TESTS) --workspace --features vicinal/faiss --no-fail-fast --test index --test engine \
		-- conformance engines every_index

test-s3: deps ## Tests the store and a far collection against SeaweedFS (from conda-forge, if missing)
	$(LINTED) tests/s3.sh

released-check: deps ## Compiles the programs of earlier releases against the client alone
	cargo check -p vicinal-released --locked

release-check: packages build ## Counts a request's instructions (needs valgrind), runs the shipped program's demos and end-to-end tests
	WHEEL=$$(echo dist/*.whl) benches/clients/request.sh --check $(VICINAL)
	$(SHIPPED) demo
	$(SHIPPED) demo --cluster
	$(SHIPPED) demo --tier
	BINARY=$(abspath $(SHIPPED)) $(TESTS) --workspace --no-fail-fast --test e2e

upgrade-check: deps ## Upgrades three nodes under load from OLD=PROGRAM, goes back, upgrades again
	@[ -x '$(OLD)' ] || { echo 'name the program of an earlier release: make upgrade-check OLD=PROGRAM' >&2; exit 2; }
	OLD='$(abspath $(OLD))' $(TESTS) --workspace --test e2e -- --nocapture rolling_upgrade

crash: deps ## Crashes and fails at every disk call, prints the counts, looks for bugs planted on purpose
	VICINAL_CRASH_EVERY=1 $(TESTS) --workspace --test engine -- --nocapture crash::points crash::failures crash::planted

hunt: deps ## Grows every field of every request, and bounds the server's memory and time: BYTES= EVERY= BINARY=
	VICINAL_HUNT_EVERY=$(or $(EVERY),1) VICINAL_HUNT_BYTES=$(BYTES) $(TESTS) --workspace --test e2e -- \
		--nocapture --test-threads=1 costs::hunt
	VICINAL_PAIRS_MS=5000 $(TESTS) --workspace --test server -- --nocapture pairs::

SIMULATED := $(if $(or $(FAR),$(filter engine,$(ONLY))),,--test cluster-tests) $(if $(filter cluster,$(ONLY)),,--test engine)

sim: deps ## Simulates clusters and engines: SEED= SEEDS= MINUTES= ONLY=cluster|engine FAR=1 TRACE=1 BUGS=all
	@case '$(ONLY)' in '' | cluster | engine) ;; *) echo 'ONLY is cluster or engine' >&2; exit 2 ;; esac
	VICINAL_SIM_SEED=$(SEED) VICINAL_SIM_SEEDS=$(SEEDS) VICINAL_SIM_MINUTES=$(MINUTES) VICINAL_SIM_TRACE=$(TRACE) \
		$(TESTS) --workspace $(SIMULATED) --no-fail-fast -- --nocapture --test-threads=1 \
		$(if $(BUGS),planted$(if $(FAR),_bugs_of_tiers),$(if $(FAR),far_)seeds_find_nothing $(if $(FAR),,a_split_survives))

drill: program ## Mixes the manual's steps with disasters on two real servers: SEEDS=200 SEED=1
	python3 -B tests/drill/drill.py $(TESTED) --seeds $(or $(SEEDS),200) --seed $(or $(SEED),1)

partitions: program ## Breaks the network between three real servers, in namespaces: ROUNDS=12 SEED=1
	tests/partitions/check.sh $(TESTED) --rounds $(or $(ROUNDS),12) --seed $(or $(SEED),1)

fuzz: deps ## Looks for stored bytes that break a decoder, FUZZ_SECONDS=60 for each target
	tests/fuzz/run.sh $(or $(FUZZ_SECONDS),60)

fuzz-check: deps ## Compiles the fuzz targets without running them
	$(BUILD) --features vicinal-fuzz/fuzz --bins

gpu-compile: deps ## Compiles the kernels for sm_80, sm_90 and sm_100 without a GPU (NVRTC from PyPI)
	$(BUILD) --example compile
	kernels/compile.sh 80 90 100

gpu-check: program ## Runs servers against a stand-in for the CUDA driver (NVRTC from PyPI)
	tests/cuda/check.sh $(TESTED)

cluster-demo: DEMO_FLAGS = --cluster
cluster-demo: demo ## Starts three nodes, kills the leader under load, checks every row, cleans up

tier-demo: DEMO_FLAGS = --tier
tier-demo: demo ## Loads a far collection, searches it from the store, L2 and L1, cleans up

# The demo takes the build that is there: the optimised one, or that of the tests. Otherwise it makes
# the one that compiles soonest.
demo: ## Starts a server, loads real data, searches it, cleans up
	@deploy/say-duration.sh demo
	@deploy/install-deps.sh
ifneq ($(wildcard $(VICINAL)),)
	cargo build --release --workspace --bins --locked
	$(VICINAL) demo $(DEMO_FLAGS)
else ifneq ($(wildcard $(TARGET_DIR)/debug/build/vicinal/*/out/e2e-* $(TARGET_DIR)/debug/libvicinal_python.*),)
	$(BUILD) --bin vicinal
	$(TESTED) demo $(DEMO_FLAGS)
else
	CARGO_INCREMENTAL=0 cargo build -p vicinal --no-default-features --locked
	$(TESTED) demo $(DEMO_FLAGS)
endif

docs: ## Builds the manual as a site with search, and checks its links (Zensical from PyPI)
	@deploy/python-env.sh python-docs deploy/docs/requirements.txt >/dev/null
	$(TARGET_DIR)/python-docs/bin/python deploy/docs/build.py $(TARGET_DIR)/docs

fmt: ## Formats all code
	cargo fmt --all

lint: deps ## Runs clippy alone, warnings are errors
	cargo clippy --workspace --all-targets --locked -- -D warnings

lint-python: ## Checks the types and style of all Python (mypy, pyright and ruff from PyPI)
	tests/lint-python.sh

test-python: program ## Runs the Python client's tests and examples on both wheels
	VICINAL_PROGRAM=$(TESTED) VICINAL_MODULE=$(TARGET_DIR)/debug/libvicinal_python.so \
		DIST=$(TARGET_DIR)/debug/dist deploy/build-packages.sh wheel
	clients/python/check.sh $(TARGET_DIR)/debug/dist/vicinal-*.whl

test-typescript: program ## Checks the TypeScript client, and runs its tarball in Node and Chromium
	clients/typescript/check.sh $(TESTED)

test-examples: program ## Runs the Rust client's example against a server
	$(BUILD) --example tour
	tests/with-server.sh $(TESTED) $(TARGET_DIR)/debug/examples/tour | grep 'below 100: woollen gloves'

test-http: program ## Tests the HTTP port with curl, schemathesis, Connect and the clients of MCP
	tests/http/check.sh $(TESTED)

test-milvus: program ## Runs programs for Milvus: pymilvus, LangChain, LlamaIndex, the Node SDK and LangChain.js
	tests/milvus/check.sh $(TESTED)

test-console: program ## Checks the console's types and style, and uses its pages in Chromium
	tests/console/check.sh $(TESTED)

# The same packages and features as `dist`, with the Python module.
build-all: deps
	cargo build --profile dist --workspace --locked

wheel: build-all ## Builds the Python wheel, with the server in it, into dist/
	deploy/build-packages.sh wheel

bench-wheel: deps ## Builds the wheels that benchmarks take, in the profile `release`
	cargo build --release --workspace --locked
	VICINAL_PROGRAM=$(VICINAL) VICINAL_MODULE=$(TARGET_DIR)/release/libvicinal_python.so \
		DIST=$(TARGET_DIR)/release/dist deploy/build-packages.sh wheel

packages: deps ## Builds the wheel, the .deb and the archive into dist/, with profile-guided optimisation
	deploy/pgo/build.sh
	deploy/build-packages.sh

packages-check: packages ## Installs them in clean roots and from git (slow; needs root)
	deploy/check-packages.sh $(CHECKS)

workflows-check: ## Checks the workflows of GitHub and the script that publishes (actionlint from conda-forge)
	deploy/release/check.sh

# vicinal-kernels is C++ for tests, which would need Apple's SDK.
macos-check: deps ## Type-checks all libraries and programs for macOS, on Linux (Rust from conda-forge, if missing)
	tests/platforms/cargo.sh aarch64-apple-darwin check --workspace --exclude vicinal-kernels

arm-check: program ## Runs the demo and tests for ARM under qemu, and moves a data directory: STEPS= TEST=
	TEST='$(TEST)' tests/platforms/arm.sh $(STEPS)

arm-packages-check: ## Runs the image's steps, makes and installs the packages in an emulated ARM Debian (root)
	tests/platforms/arm.sh build
	tests/platforms/arm-packages.sh

deny: ## Checks licences, advisories and sources of dependencies (needs cargo-deny)
	@command -v cargo-deny >/dev/null || { \
		echo 'cargo-deny is missing: cargo install --locked cargo-deny' >&2; exit 1; }
	cargo deny --locked check

image: ## Builds the container image (IMAGE=vicinal)
	docker build --file deploy/Dockerfile --tag $(IMAGE) .

image-gpu: ## Builds the image for GPU nodes (IMAGE=vicinal, -gpu is added)
	docker build --file deploy/Dockerfile.gpu --tag $(IMAGE)-gpu .

kubernetes: ## Writes deploy/kubernetes.yaml from the Helm chart (Helm from conda-forge)
	deploy/check-kubernetes.sh --write

kubernetes-check: program ## Checks the chart against a real API server, and with three real servers
	deploy/check-kubernetes.sh $(TESTED)

dashboards-check: program ## Checks the alerts and the dashboard with a real Prometheus (Debian's, if missing)
	deploy/check-dashboards.sh $(TESTED)

deploy-check: build kubernetes-check ## Checks scripts, systemd unit and image without a container engine
	deploy/check-unit.sh $(VICINAL)
	deploy/check-image.sh $(VICINAL)
	deploy/check-image.sh $(VICINAL) deploy/Dockerfile.gpu

check-moving: program ## Tests imports and the sync against PostgreSQL, Chroma, Milvus Lite and a mock of Qdrant
	tests/moving/check.sh $(TESTED)

clean: ## Removes everything built
	cargo clean
