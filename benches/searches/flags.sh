#!/usr/bin/env bash
# Measures updates by filter that leave the vectors alone. It sets a flag in a third of 500,000 rows of
# sift1m, and then in all of its rows. Prints the seconds of the call, the server's CPU time
# until it is idle beside that of the load, its memory, and the rows that it has inserted into indexes.
#
#   benches/searches/flags.sh DIR [--help]
#
# DIR keeps the Python packages and the sets, as for benches/searches/serving.sh. A run takes about eight minutes.
# Run nothing else meanwhile. VICINAL names the program. OLD names another one, which gets the first
# update in pieces that it takes.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

run_python serving/flags.py "$@"
