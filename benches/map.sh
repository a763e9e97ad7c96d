#!/usr/bin/env bash
# Measures the seconds and the trustworthiness of maps. Run `make bench-wheel` first.
#
#   benches/map.sh [METRIC=FILE.npy…]
#
# It loads the last 100,000 rows of each file, or else tests/data/wordnet10k.parquet. RUNS=3 maps are timed.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/python/maps.py" "$@"
