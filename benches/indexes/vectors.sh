#!/usr/bin/env bash
# Measures Vicinal's indexes beside hnswlib, glass, SymphonyQG and Qdrant on many kinds of vectors:
# in process, one thread, k = 10. Prints queries per second at recall 0.90, 0.95 and 0.99,
# and draws rate against memory into DIR/memory.svg. Then the default index and the fastest peer take
# turns at recall 0.95, for k = 10 and 100. It fails if a set needs a tenth more vertices than
# vectors/vertices.json says. `--keep-vertices` writes that file.
#
#   VICINAL_DATASETS=FOLDER benches/indexes/vectors.sh DIR [--sets NAME…] [--half A|B] [--only COLUMN…]
#
# DIR keeps the Python packages, the sets, the indexes and the results: some 50 GB. The first run
# takes hours on two cores. Run nothing else meanwhile. A run goes on where the last one ended.
# Remove DIR/SET/COLUMN.jsonl or turns.jsonl to measure that again, and DIR/SET/built to build again.
# `--only` without a column prints the tables and measures nothing.
#
# Models come from huggingface.co. Texts and pictures come from the Debian packages wordnet-base
# and dataset-fashion-mnist. FOLDER has wordnet384, sift1m and SciFact. VICINAL names the binary.
# If OLD names that of another release, the column `old` has its AUTO.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

run_python vectors/board.py "$@"
