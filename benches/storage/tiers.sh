#!/usr/bin/env bash
# Measures far collections: latency by level, recall, limits, and failures. All checks take about
# half an hour, and 4 GB in SCRATCH. Run `make bench-wheel` first. It needs the files of wordnet384.
#
#   VICINAL_DATASETS=DIR benches/storage/tiers.sh [CHECK...]
#
# The checks are levels, lag, recall, large, hang, cluster, wear and older. The last one needs OLD,
# the program of a release without tiers. WHEEL names another wheel than that of `make bench-wheel`, and VICINAL
# another program than target/release/vicinal. WEAR_S (600) is the length of `wear`.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
export VICINAL=${VICINAL:-${CARGO_TARGET_DIR:-$tree/target}/release/vicinal}
PYTHONPATH=$tree/benches/indexes/vectors "$tools/bin/python" "$tree/benches/storage/python/tiers.py" "$@"
