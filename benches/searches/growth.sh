#!/usr/bin/env bash
# Measures the server's CPU time for each kind of read and write in two collections, one of which has
# ten times the rows. It fails if a call whose answer has a fixed size takes more than 2.5 times as
# much in the larger one. It takes about five minutes. Run `make bench-wheel` first.
#
#   VICINAL_DATASETS=FOLDER benches/searches/growth.sh [--rows 50000] [--rounds 5] [--only WORD…]
#
# FOLDER has sift1m. WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another
# program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
vicinal=${VICINAL:-$tools/bin/vicinal}
set_stage sift1m
find_base sift1m
start data
"$tools/bin/python" -B "$tree/benches/searches/python/growth.py" "$server" "$base" "$@"
