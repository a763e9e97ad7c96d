#!/usr/bin/env bash
# Measures exact searches of a server of its own without its GPUs and with them, and holds
# the answers of both against each other. Takes the import and a minute or two; run nothing
# else meanwhile. Progress goes to stderr, a Markdown table to stdout.
#
#   VICINAL_DATASETS=DIR benches/gpu/serve.sh [NAME=sift1m]
#
# DIR holds NAME.base.u8.npy (or the same with .zst) and NAME.query.u8.npy. ROWS, CLIENTS
# (several numbers are several rows of the table), SECONDS_EACH and COMPARED (queries whose
# answers must be the same) change the load; VICINAL names another binary than
# target/release/vicinal, SCRATCH the place of the data. Without a GPU it ends with an
# error, after the first half; GPU=off measures that half twice.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

name=${1:-sift1m}
rows=${ROWS:-1000000}
clients=${CLIENTS:-1 8 64 256}
seconds=${SECONDS_EACH:-10}
compared=${COMPARED:-100}

set_stage "$name.base.u8.npy[.zst]"
find_base "$name"
query=$datasets/$name.query.u8.npy
need_files "$query"

# Prints a row of the table for each number of clients.
measure() {
    local of
    for of in $clients; do
        say "$1, $of clients"
        "$vicinal" bench load --collection "$name" --query "$query" --k 10 --exact \
            --clients "$of" --seconds "$seconds" --json >"$scratch/load"
        printf '| %s | %s | %s | %s | %s | %s |\n' "$1" "$of" "$(field qps <"$scratch/load")" \
            "$(field p50_us <"$scratch/load")" "$(field p99_us <"$scratch/load")" \
            "$(field server_cpu_us_per_query <"$scratch/load")"
    done
}

# Writes what the first queries find to a file.
ask() {
    local row
    for ((row = 0; row < compared; row++)); do
        "$vicinal" search --collection "$name" --file "$query" --row "$row" -k 10 --exact --json
    done >"$1"
}

# Waits until the GPUs hold what they are going to hold: searches make them.
fill_gpus() {
    local held=-1 now
    while :; do
        "$vicinal" bench load --collection "$name" --query "$query" --exact --seconds 3 --json >/dev/null
        "$vicinal" stats --json >"$scratch/stats"
        now=$(field resident_segments <"$scratch/stats" | paste -sd+ | sed 's/^$/0/')
        [[ $now != "$held" ]] || break
        held=$now
    done
    say "segments on the GPUs: $held"
}

export VICINAL_GPU__ENABLED=off
start data
say "importing $rows rows"
"$vicinal" import -c "$name" --metric l2 --element f32 --limit "$rows" \
    --wait-indexed --json "$base" >/dev/null
settle

printf '%s, %s, %s rows, exact\n\n' "$(setting)" \
    "$(nvidia-smi --query-gpu=name --format=csv,noheader 2>/dev/null | paste -sd, || true)" "$rows"
printf '| server | clients | queries/s | p50 µs | p99 µs | CPU µs a query |\n|---|---:|---:|---:|---:|---:|\n'
measure "without GPU"
ask "$scratch/without"
stop

export VICINAL_GPU__ENABLED=${GPU:-required}
start data
[[ $VICINAL_GPU__ENABLED == off ]] || fill_gpus
measure "with GPU ($VICINAL_GPU__ENABLED)"
ask "$scratch/with"
cmp "$scratch/without" "$scratch/with" >&2 || fail "the answers differ"
printf '\nThe ids and scores of %s queries are the same.\n' "$compared"
stop
