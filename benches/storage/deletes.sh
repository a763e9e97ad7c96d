#!/usr/bin/env bash
# Measures writes and strong reads of one collection while a delete by filter of a million rows runs
# in another, on one node and on three. It takes about three minutes. Run `make bench-wheel` first.
#
#   benches/storage/deletes.sh
#
# ROUNDS (default 12) deletes are timed. WHEEL names another wheel than that of `make bench-wheel`, and VICINAL
# another program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
VICINAL=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" -B "$tree/benches/storage/python/long_deletes.py"
