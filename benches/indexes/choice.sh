#!/usr/bin/env bash
# Holds the efforts that a server takes for recalls of 0.90, 0.95 and 0.99 against the
# fastest index and effort of a grid, in process, one thread, k = 10: the first 10,000,
# the first 100,000 and all rows of sift1m, of wordnet384 with both of its query sets, and of
# GloVe 6B 50-d, of which a thousand rows are the queries. Takes about an hour on two cores; run nothing else meanwhile. Progress goes to
# stderr, a table for each to stdout.
#
#   VICINAL_DATASETS=DIR benches/indexes/choice.sh
#
# DIR holds sift1m.base.u8.npy (or .zst), sift1m.query.u8.npy, wordnet384.base.f16.npy,
# wordnet384.query.f16.npy and wordnet384.query_ood.f16.npy; glove50.base.npy is left out if it is
# not there: GloVe 6B 50-d, an array of 400,000 rows as f32.
#
# Environment, with what is taken if it is not set:
#   SIZES    how many rows: 10000,100000,all
#   TEACH    queries learned from beforehand, as from users' queries; not measured: 500
#   INDEXES  beside AUTO, one a word: HNSW,m=32 HNSW,codes=sq8 IVF_FLAT IVF_RABITQ
#   EFFORTS  candidates kept by graphs, and lists probed: 10 to 512, close together
#   PASSES   over all queries, the best counts: 5
#   VICINAL  the binary: target/release/vicinal
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

IFS=, read -r -a sizes <<<"${SIZES:-10000,100000,all}"
read -r -a indexes <<<"${INDEXES-HNSW,m=32 HNSW,codes=sq8 IVF_FLAT IVF_RABITQ}"
efforts=${EFFORTS:-10,11,12,13,14,16,18,20,22,25,28,32,36,40,46,52,60,70,80,96,112,128,160,192,256,320,384,512}
teach=${TEACH:-500}

# measure NAME BASE METRIC QUERIES…: the grid and what is taken of it, for every size.
measure() {
    local name=$1 base=$2 metric=$3 size index limit grid=()
    shift 3
    for index in "${indexes[@]}"; do grid+=(--index "$index"); done
    for size in "${sizes[@]}"; do
        say "$name, $size rows"
        printf '\n%s, %s rows:\n\n' "$name" "$size"
        limit=()
        [[ $size == all ]] || limit=(--limit "$size")
        "$vicinal" bench ann --base "$base" "${limit[@]}" --metric "$metric" "$@" \
            --index AUTO "${grid[@]}" --effort "$efforts" --passes "${PASSES:-5}" \
            --min-recall 0.9,0.95,0.99 --teach "$teach"
    done
}

set_stage sift1m.base.u8.npy
words=$datasets/wordnet384
find_base sift1m
need_files "$datasets/sift1m.query.u8.npy" "$words".{base,query,query_ood}.f16.npy
measure sift1m "$base" l2 --query "$datasets/sift1m.query.u8.npy"
measure wordnet384 "$words.base.f16.npy" cosine --query "$words.query.f16.npy"
measure 'of another domain' "$words.base.f16.npy" cosine --query "$words.query_ood.f16.npy"
if [[ -e $datasets/glove50.base.npy ]]; then
    measure GloVe "$datasets/glove50.base.npy" cosine --hold-out 1000
fi
