#!/usr/bin/env bash
# Measures searches by words and sparse vectors. Run `make bench-wheel` first, and nothing else meanwhile.
#
#   benches/text/words.sh paragraphs PREFIX         makes a million paragraphs from Debian's packages, unless they are there
#   benches/text/words.sh quality PREFIX LANGUAGE   nDCG and recall by judgments, beside tantivy
#   benches/text/words.sh speed PREFIX              build, size, searches and facets, beside tantivy
#   benches/text/words.sh changes PREFIX            the cost of filters, deleted rows and writes
#   benches/text/words.sh sparse                    made-up sparse vectors, beside scipy and Qdrant's engine
#   benches/text/words.sh pruned PREFIX [ROWS]      BM25 weights as sparse vectors at recall 0.95, beside Seismic
#   benches/text/words.sh typos PREFIX              the cost of prefixes and typos
#
# PREFIX.docs.parquet has id, title and text. PREFIX.queries.parquet has text, relevant (ids) and split.
# `quality` takes the split `test`, and the others `short`, `questions` and `long`. With vectors in
# PREFIX.docs.i8.npy and PREFIX.queries.i8.npy, `quality` also measures the fusions.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another server than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-words benches/text/words/requirements.txt
[[ -z ${VICINAL:-} ]] || export VICINAL_PROGRAM=$VICINAL
if [[ ${1:-} == paragraphs ]]; then
    [[ ! -f ${2:?give the prefix of the files}.queries.parquet ]] || exit 0
    exec "$tools/bin/python" "$tree/benches/text/words/paragraphs.py" "$2"
elif [[ ${1:-} == pruned ]]; then
    PYTHONPATH=$tree/benches/indexes/vectors exec "$tools/bin/python" -u "$tree/benches/text/words/word_pruning.py" "${@:2}"
fi
"$tools/bin/python" -u "$tree/benches/text/words/word_costs.py" "$@"
