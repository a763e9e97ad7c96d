#!/usr/bin/env bash
# Measures searches by words and sparse vectors. Run `make bench-wheel` first, and nothing else meanwhile.
#
#   benches/words.sh quality PREFIX LANGUAGE   nDCG and recall by judgments, beside tantivy
#   benches/words.sh speed PREFIX              build, size, searches and facets, beside tantivy
#   benches/words.sh changes PREFIX            the cost of filters, deleted rows and writes
#   benches/words.sh sparse                    made-up sparse vectors, beside scipy and Qdrant's engine
#   benches/words.sh pruned PREFIX [ROWS]      BM25 weights as sparse vectors at recall 0.95, beside Seismic
#   benches/words.sh typos PREFIX              the cost of prefixes and typos
#
# PREFIX.docs.parquet has id, title and text. PREFIX.queries.parquet has text, relevant (ids) and split.
# `quality` takes the split `test`, and the others `short`, `questions` and `long`. With vectors in
# PREFIX.docs.i8.npy and PREFIX.queries.i8.npy, `quality` also measures the fusions.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another server than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-words "$tree/benches/words/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
[[ -z ${VICINAL:-} ]] || export VICINAL_PROGRAM=$VICINAL
if [[ ${1:-} == pruned ]]; then
    PYTHONPATH=$tree/benches/vectors exec "$tools/bin/python" -u "$tree/benches/words/word_pruning.py" "${@:2}"
fi
"$tools/bin/python" -u "$tree/benches/words/word_costs.py" "$@"
