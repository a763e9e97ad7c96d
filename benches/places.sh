#!/usr/bin/env bash
# Measures searches filtered by distance, with a new centre in every request. The million rows of sift1m
# get places, most of them in towns. For circles that 0.01 % to 50 % of the rows are in, it prints the
# server's CPU time per search and the recall. Beside them stand a search without a filter, and one with
# a range of numbers that as many rows pass. Takes about five minutes on two cores. Run nothing else.
#
#   VICINAL_DATASETS=FOLDER benches/places.sh DIR
#
# FOLDER has sift1m. DIR keeps the Python packages. ROWS sets another number of rows, and ROUND_S the
# seconds of a round. VICINAL names the program.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/stage.sh"

(($# == 1)) || fail "name a folder for the Python packages"
set_stage sift1m.base.u8.npy
find_base sift1m
install_python "$1/venv" "$here/places/requirements.txt"
measure=(env "PYTHONPATH=$here/vectors" "$1/venv/bin/python" -B "$here/places/distances.py")
"${measure[@]}" make "$scratch" "$base" "$datasets/sift1m.query.u8.npy"
start data
"$vicinal" import -c rows --metric l2 --columns "$scratch/rows.csv" --wait-indexed "$scratch/rows.npy" >&2
settle
printf '%s\n\n' "$(setting)"
"${measure[@]}" search "$scratch" "$vicinal"
stop
