# Vicinal's commands; `make` lists them.
#
# One optimised profile serves the tests, the demo and what is shipped, so that
# dependencies compile twice at most: once for clippy's check, once for real. Cargo takes
# the features of what is selected, so commands name the workspace, or `vicinal` beside a
# crate: with a crate alone half of the dependencies would be compiled once more.

TARGET_DIR := $(or $(CARGO_TARGET_DIR),target)
VICINAL    := $(TARGET_DIR)/release/vicinal
IMAGE      ?= vicinal

# Where RUSTC_WORKSPACE_WRAPPER=clippy-driver is set, as in .ci/run, all that is compiled is
# linted on the way, which spares a pass over all code and dependencies.
CLIPPY := $(if $(RUSTC_WORKSPACE_WRAPPER),@: linted while compiling,cargo clippy)

.DEFAULT_GOAL := help
.PHONY: help deps build test test-build test-features crash sim fuzz fuzz-check gpu-compile demo cluster-demo fmt lint lint-python test-python build-all wheel packages packages-check deny image image-gpu deploy-check kubernetes-check check-moving clean

help: ## Lists these commands
	@echo 'Vicinal: a vector similarity search database server.'
	@echo
	@sed -n 's/^\([a-z-]*\):[^#]*## \(.*\)/  make \1|\2/p' Makefile \
		| while IFS='|' read -r command text; do printf '%-22s%s\n' "$$command" "$$text"; done

deps: ## Installs what building needs (libhwloc-dev, libudev-dev, pkg-config, the pinned Rust)
	@deploy/install-deps.sh

build: deps ## Builds the release binary
	cargo build --release --workspace --bins --locked
	@echo 'built: $(VICINAL)'

test: deps ## Checks format and lints, runs all tests
	cargo fmt --all --check
	$(CLIPPY) --workspace --all-targets --release --locked -- -D warnings
	cargo test --workspace --release --locked --no-fail-fast

FEATURED := -p vicinal-index -p vicinal-engine -p vicinal-cluster-tests -p vicinal --features faiss,seeded-bugs

test-build: deps ## Compiles all tests without running them
	cargo test --workspace --release --locked --no-run

test-features: ## Tests what stands behind features: the engine faiss, planted bugs
	@deploy/install-deps.sh --faiss
	$(CLIPPY) $(FEATURED) --all-targets --release --locked -- -D warnings
	cargo test $(FEATURED) --release --locked --no-fail-fast --test it \
		-- conformance engines every_index seeded

crash: deps ## Crashes at every disk call, prints the counts, looks for bugs planted on purpose
	cargo test -p vicinal-engine --features seeded-bugs --release --locked --test it \
		-- crash::points crash::seeded

SIMULATED := $(if $(filter engine,$(ONLY)),,-p vicinal-cluster-tests) $(if $(filter cluster,$(ONLY)),,-p vicinal-engine)

sim: deps ## Simulates clusters and engines: SEED= SEEDS= MINUTES= ONLY=cluster|engine TRACE=1 BUGS=all
	@case '$(ONLY)' in '' | cluster | engine) ;; *) echo 'ONLY is cluster or engine' >&2; exit 2 ;; esac
	VICINAL_SIM_SEED=$(SEED) VICINAL_SIM_SEEDS=$(SEEDS) VICINAL_SIM_MINUTES=$(MINUTES) VICINAL_SIM_TRACE=$(TRACE) \
		cargo test -p vicinal $(SIMULATED) $(if $(BUGS),--features seeded-bugs) --release --locked --test it \
		-- --nocapture $(if $(BUGS),seeded,seeds_find_nothing)

fuzz: deps ## Looks for stored bytes that break a decoder, FUZZ_SECONDS=60 for each target
	tests/fuzz/run.sh $(or $(FUZZ_SECONDS),60)

fuzz-check: deps ## Compiles the fuzz targets without running them
	cargo build --workspace --features vicinal-fuzz/fuzz --bins --release --locked

gpu-compile: deps ## Compiles the kernels for sm_80, sm_90 and sm_100 without a GPU (NVRTC from PyPI)
	kernels/compile.sh 80 90 100

cluster-demo: DEMO_FLAGS = --cluster
cluster-demo: demo ## Starts three nodes, kills the leader under load, checks every row, cleans up

# Where there is no release build, the demo makes do with one that compiles in half the time.
demo: deps ## Starts a server, loads real data, searches it, cleans up
ifeq ($(wildcard $(VICINAL)),)
	cargo build -p vicinal --no-default-features --locked
	$(TARGET_DIR)/debug/vicinal demo $(DEMO_FLAGS)
else
	cargo build --release --workspace --bins --locked
	$(VICINAL) demo $(DEMO_FLAGS)
endif

fmt: ## Formats all code
	cargo fmt --all

lint: deps ## Runs clippy, warnings are errors
	cargo clippy --workspace --all-targets --release --locked -- -D warnings

PYTHON := $(TARGET_DIR)/python

lint-python: ## Checks the types and style of all Python (mypy and ruff from PyPI)
	@[ -x $(PYTHON)/bin/mypy -a -x $(PYTHON)/bin/ruff ] || { python3 -m venv $(PYTHON) \
		&& $(PYTHON)/bin/pip install --quiet --disable-pip-version-check mypy==2.5.0 ruff==0.17.8; }
	find . -name target -prune -o -name '*.py' -print >$(PYTHON)/files
	@# The client's types depend on its libraries, so `make test-python` checks them.
	grep -Ev '^./(clients|benches)/python/' $(PYTHON)/files >$(PYTHON)/plain-files
	xargs $(PYTHON)/bin/mypy --strict --ignore-missing-imports <$(PYTHON)/plain-files
	xargs $(PYTHON)/bin/ruff check <$(PYTHON)/files

test-python: wheel ## Checks the Python client's types, runs its tests and examples on the wheel
	clients/python/check.sh dist/vicinal-*.whl

# The same packages and features as `build`, with the Python module.
build-all: deps
	cargo build --release --workspace --locked

wheel: build-all ## Builds the Python wheel, with the server in it, into dist/
	deploy/build-packages.sh wheel

packages: build-all ## Builds the wheel, the .deb and the archive into dist/
	deploy/build-packages.sh

packages-check: packages ## Installs them in clean roots and from git (slow; root and debootstrap)
	deploy/check-packages.sh $(CHECKS)

deny: ## Checks licences, advisories and sources of dependencies (needs cargo-deny)
	@command -v cargo-deny >/dev/null || { \
		echo 'cargo-deny is missing: cargo install --locked cargo-deny' >&2; exit 1; }
	cargo deny --locked check

image: ## Builds the container image (IMAGE=vicinal)
	docker build --file deploy/Dockerfile --tag $(IMAGE) .

image-gpu: ## Builds the image for GPU nodes (IMAGE=vicinal, -gpu is added)
	docker build --file deploy/Dockerfile.gpu --tag $(IMAGE)-gpu .

kubernetes-check: ## Checks deploy/kubernetes.yaml against the schemas of Kubernetes (from PyPI)
	deploy/check-kubernetes.sh

deploy-check: build kubernetes-check ## Checks scripts, systemd unit and image without a container engine
	deploy/check-unit.sh $(VICINAL)
	deploy/check-image.sh $(VICINAL)
	deploy/check-image.sh $(VICINAL) deploy/Dockerfile.gpu

check-moving: build ## Runs docs/moving against Qdrant, Milvus (both from PyPI) and an installed pgvector
	python3 -m venv $(TARGET_DIR)/moving
	$(TARGET_DIR)/moving/bin/pip install --quiet --disable-pip-version-check -r tests/moving/requirements.txt
	VICINAL=$(VICINAL) $(TARGET_DIR)/moving/bin/python tests/moving/check.py $(SYSTEMS)

clean: ## Removes everything built
	cargo clean
