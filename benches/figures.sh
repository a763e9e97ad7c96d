#!/usr/bin/env bash
# Measures every figure of docs/benchmarks.md, and writes that page's tables and plots. It takes about
# an hour on two cores. Run nothing else meanwhile.
#
#   make bench-wheel
#   VICINAL_DATASETS=FOLDER benches/figures.sh DIR [--parts NAME…] [--help]
#
# FOLDER has sift1m, wordnet384 and SciFact. DIR keeps the Python packages, the sets that are made, and
# all that the measurements print. A part that has ended is not measured again for the same program,
# so a run goes on where the last one ended. The page is written when all parts have ended.
# VICINAL names the program. With OLD, the measurements in DIR also compare with that program.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/stage.sh"

need_vicinal
exec python3 -B "$tree/benches/figures/all_figures.py" "$vicinal" "$@"
