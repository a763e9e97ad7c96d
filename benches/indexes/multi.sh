#!/usr/bin/env bash
# Compares searches for lists of vectors with their own scan, on one thread. Run `make build` first.
#
#   benches/indexes/multi.sh PREFIX [ROWS [QUERIES]]
#
# PREFIX.docs.parquet has title and text, and PREFIX.queries.parquet has text and split. The vectors
# are all-MiniLM-L6-v2's, one for each token of the first ROWS documents (default 2500) and of QUERIES
# queries of the split `test` (default 300). The first run downloads the model, takes some minutes
# more, and keeps the vectors beside these files. VICINAL names another program.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
tools=$("$tree/deploy/python-env.sh" python-multi "$tree/benches/indexes/multi/requirements.txt")
program=${VICINAL:-${CARGO_TARGET_DIR:-$tree/target}/release/vicinal}
PYTHONPATH=$tree/benches/indexes/vectors "$tools/bin/python" -Bu "$tree/benches/indexes/multi/max_sim.py" "$program" "$@"
