#!/usr/bin/env bash
# Measures the Python client against the Rust one, qdrant-client and pymilvus. Run `make bench-wheel` first.
#
#   benches/python.sh [--rows 1000000] [--seconds 1]
#
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/python/client_costs.py" "$@"
