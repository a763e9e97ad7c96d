#!/usr/bin/env bash
# Measures searches while rows are replaced, inserted and deleted, with default settings. Four
# clients search without a pause. Prints their rate in each ten seconds against the rate at rest, and
# the recall against the rows of that moment. Then it restarts the server, and compares the CPU time
# of a search before and after that.
#
#   benches/searches/churn.sh DIR [--set NAME] [--rows N] [--seconds N] [--qdrant] [--prices [--filtered]] [--help]
#
# DIR keeps the Python packages and the sets, as for benches/searches/serving.sh. A run takes a quarter of an
# hour. Run nothing else meanwhile. VICINAL names the program, and OLD another one that is measured
# after it. With --qdrant, Qdrant's engine gets the same changes. DIR/NAME/churn.svg shows its rate and ours.
# With --prices, the rows keep their vectors and get other prices. --filtered searches for the cheaper half.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

run_python serving/churn.py "$@"
