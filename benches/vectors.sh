#!/usr/bin/env bash
# Measures Vicinal's indexes beside hnswlib, glass, SymphonyQG and Qdrant on many kinds of vectors:
# in process, one thread, k = 10. Prints queries per second at recall 0.90, 0.95 and 0.99.
#
#   VICINAL_DATASETS=FOLDER benches/vectors.sh DIR [--sets NAME…] [--half A|B] [--only COLUMN…]
#
# DIR keeps the Python packages, the sets, the indexes and the results: some 25 GB. The first run
# takes an hour on two cores. Run nothing else meanwhile. A run goes on where the last one ended.
# Remove DIR/SET/COLUMN.jsonl to measure that again, and DIR/SET/built to build again.
# `--only` without a column prints the tables and measures nothing.
#
# Models come from huggingface.co. Texts and pictures come from the Debian packages wordnet-base
# and dataset-fashion-mnist. FOLDER has wordnet384 and sift1m. VICINAL names the binary.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/stage.sh"

if [[ ${1:--} == -* ]]; then
    sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
    exit
fi
need_vicinal
venv=$1/venv
install_python "$venv" "$here/vectors/requirements.txt"
printf 'One of %s cores, %s, %s\n\n' "$(nproc)" \
    "$(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1)" "$("$vicinal" --version)"
"$venv/bin/python" -B "$here/vectors/board.py" "$vicinal" "$@"
