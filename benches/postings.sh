#!/usr/bin/env bash
# Measures the crates `text` and `postings` on one thread, without a server. Run nothing else meanwhile.
#
#   benches/postings.sh quality PREFIX LANGUAGE   nDCG and recall by judgments, beside tantivy
#   benches/postings.sh speed PREFIX              build, size and searches, beside tantivy
#   benches/postings.sh sparse                    made-up sparse vectors, beside scipy and Qdrant's engine
#
# PREFIX.docs.parquet has id, title and text. PREFIX.queries.parquet has text, relevant (ids) and split.
# `quality` takes the split `test`, and `speed` the splits `short`, `questions` and `long`.
# ANSWERS names a built example `answers` of vicinal-postings.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-postings "$tree/benches/postings/requirements.txt")
if [[ -z ${ANSWERS:-} ]]; then
    (cd "$tree" && cargo build --release --locked -p vicinal-postings --example answers)
    ANSWERS=$(dirname "$tools")/release/examples/answers
fi
ANSWERS=$ANSWERS "$tools/bin/python" "$tree/benches/postings/libraries.py" "$@"
