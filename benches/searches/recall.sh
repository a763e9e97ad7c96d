#!/usr/bin/env bash
# Judges from outside whether a server finds the recall that is asked for and the bound that it
# reports, and what that costs. Each line of its tables has a verdict. It fails if one is missed.
#
#   VICINAL_DATASETS=FOLDER OLD=$(benches/baseline.sh) benches/searches/recall.sh DIR [OPTIONS]
#
#   benches/searches/recall.sh DIR --sets manual --kinds headings misspelt --filters none against
#   benches/searches/recall.sh DIR --sets chunks --layouts four sorted --deleted 0 0.3 --k 1 10 100 1000
#   benches/searches/recall.sh DIR --sets sift1m xlmr250k --layouts default --parts load cpu upgrade
#   benches/searches/recall.sh DIR --help
#
# VICINAL names the program. OLD names the release that costs are compared with. Its own misses are
# shown, and fail nothing. benches/README.md has the parts, their goals and the sets.
#
# DIR keeps the Python packages, the vectors, their true neighbours and the loaded data directories.
# FOLDER has wordnet384 and sift1m. Models come from huggingface.co. PostgreSQL's manual comes from
# Debian's package postgresql-doc-15, unless MANUAL names a folder with its HTML.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

# Idle threads of numpy spin, and would take the cores from the server's background work.
export OPENBLAS_NUM_THREADS=${OPENBLAS_NUM_THREADS:-1}
run_python recall/goals.py "$@"
