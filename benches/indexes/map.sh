#!/usr/bin/env bash
# Measures the seconds and the trustworthiness of maps. Run `make bench-wheel` first.
#
#   benches/indexes/map.sh [METRIC=FILE.npy…]
#
# It loads the last 100,000 rows of each file, or else tests/data/wordnet10k.parquet. RUNS=3 maps are timed.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/indexes/python/maps.py" "$@"
