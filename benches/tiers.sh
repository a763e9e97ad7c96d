#!/usr/bin/env bash
# Measures far collections: latency by level, recall, limits, and failures. All checks take about
# half an hour, and 4 GB in SCRATCH. Run `make bench-wheel` first. It needs the files of wordnet384.
#
#   VICINAL_DATASETS=DIR benches/tiers.sh [CHECK...]
#
# The checks are levels, lag, recall, large, hang, cluster, wear and older. The last one needs OLD,
# the program of a release without tiers. WHEEL names another wheel than that of `make bench-wheel`, and VICINAL
# another program than target/release/vicinal. WEAR_S (600) is the length of `wear`.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
export VICINAL=${VICINAL:-${CARGO_TARGET_DIR:-$tree/target}/release/vicinal}
PYTHONPATH=$tree/benches/vectors "$tools/bin/python" "$tree/benches/python/tiers.py" "$@"
