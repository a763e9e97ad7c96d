#!/usr/bin/env bash
# Compares indexes over the first dimensions with one over all: their bytes, and the server's CPU time
# for a build and for a search at recall 0.95. Takes about four minutes on two cores.
#
#   VICINAL_DATASETS=DIR benches/indexes/truncated.sh [ROWS=100000]
#
# DIR holds wordnet384.base.f16.npy and wordnet384.query.f16.npy. Turned by PCA, they stand in for a
# Matryoshka model. As they are, they stand for a model that was not trained for it. DIMENSIONS
# (0 192 128 64), SECONDS_EACH (8) and VICINAL change what is measured.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

set_stage wordnet384.base.f16.npy
need_files "$datasets"/wordnet384.{base,query}.f16.npy
tools=$(deploy/python-env.sh python-truncated benches/indexes/truncated/requirements.txt)
"$tools/bin/python" benches/indexes/truncated/turn.py "$datasets/wordnet384" "$scratch" "${1:-100000}"

cpu_us() { awk -v hz="$(getconf CLK_TCK)" '{ printf "%d", ($14 + $15) * 1e6 / hz }' "/proc/$server/stat"; }

search() {
    "$vicinal" bench load -c words --query "$scratch/$1.query.npy" --truth "$scratch/truth.npy" \
        --k 10 --min-recall 0.95 --clients 4 --seconds "${SECONDS_EACH:-8}" --json >"$scratch/load"
}

# measure VECTORS DIMENSIONS: prints a row of the table.
measure() {
    say "$1, dimensions $2"
    start "$1-$2"
    printf 'collection: words\nvectors:\n  - { name: vector, dimension: 384, metric: cosine, %s }\n' \
        "index: { dimensions: $2 }" >"$scratch/words.yaml"
    "$vicinal" apply -f "$scratch/words.yaml" >/dev/null
    "$vicinal" import -c words --wait-indexed --json "$scratch/$1.base.npy" >/dev/null
    settle
    local built index
    built=$(cpu_us)
    index=$("$vicinal" describe -c words --json | "$tools/bin/python" -c '
import json, sys
indexes = [index for of in json.load(sys.stdin)["segments"] for index in of["indexes"]]
print(indexes[0]["index"], "|", round(sum(index["bytes"] for index in indexes) / 1e6, 1))')
    # The server learns the recall of real queries first.
    search "$1"
    search "$1"
    printf '| %s | %s | %s | %s | %.0f |\n' "$1" "$index" "$((built / 1000000))" \
        "$(recall_in "$scratch/load")" "$(field server_cpu_us_per_query <"$scratch/load")"
    stop
    rm -rf "$VICINAL_STORAGE__DIRECTORY"
}

printf '%s\n\n' "$(setting)"
printf '| vectors | index | its MB | load, s of CPU | recall | search, µs of CPU |\n|---|---|--:|--:|--:|--:|\n'
for dimensions in ${DIMENSIONS:-0 192 128 64}; do measure turned "$dimensions"; done
measure plain 128
