#!/usr/bin/env bash
# Measures what a load costs until the server is idle, and what it holds afterwards, beside the
# forecast of `vicinal size`. Prints a table.
#
#   VICINAL_DATASETS=FOLDER benches/writes/scale.sh DIR [--runs NAME…]
#
#   sift1m, sift1m-old     sift1m as f32, with this program and with the one that OLD names
#   million, ten-million   rows of 128 dimensions; a tenth is then updated, and the server restarted
#   long, long-limited     a million rows of 768 dimensions; in a control group of half their size + 300 MB
#   long-far               the same in a far collection, with a folder as its store
#
# FOLDER has sift1m and wordnet384. benches/writes/scale/derived.py says how the other rows are made from them.
# DIR keeps the sets and results, and needs 35 GB. Remove DIR/NAME.json to measure that again.
# All of it takes an hour on two cores with 24 GiB. Run nothing else meanwhile. The control group
# needs root. VICINAL names the program.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

run_python scale/runs.py "$@"
