#!/usr/bin/env bash
# Imports texts, searches them and fills a second column, with the real all-MiniLM-L6-v2 behind a small
# endpoint on loopback. It fails if the hits differ from numpy's. Run `make build` first.
#
#   benches/models.sh PREFIX [ROWS [QUERIES]]
#
# PREFIX.docs.parquet has id, title and text. PREFIX.queries.parquet has text, relevant (ids) and split.
# It takes QUERIES of the split `test` (default 50), and ROWS documents (default 300), their relevant
# ones first. The first run downloads the model. VICINAL names another program.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-multi "$tree/benches/multi/requirements.txt")
program=${VICINAL:-${CARGO_TARGET_DIR:-$tree/target}/release/vicinal}
"$tools/bin/python" -u "$tree/benches/models/real_model.py" "$program" "$@"
