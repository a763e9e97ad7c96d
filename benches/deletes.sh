#!/usr/bin/env bash
# Measures writes and strong reads of one collection while a delete by filter of a million rows runs
# in another, on one node and on three. It takes about three minutes. Run `make bench-wheel` first.
#
#   benches/deletes.sh
#
# ROUNDS (default 12) deletes are timed. WHEEL names another wheel than that of `make bench-wheel`, and VICINAL
# another program than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
VICINAL=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" -B "$tree/benches/python/long_deletes.py"
