#!/usr/bin/env bash
# Measures the figures of docs/benchmarks.md in one go. Takes about ten minutes on two
# cores; run nothing else meanwhile. Progress goes to stderr, tables go to stdout.
#
#   VICINAL_DATASETS=DIR benches/all.sh
#
# DIR holds sift1m and wordnet384, as benches/README.md describes them. VICINAL names
# another binary than target/release/vicinal, SCRATCH the place of the data.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

set_stage 'sift1m.base.u8.npy[.zst]'
find_base sift1m
query=$datasets/sift1m.query.u8.npy
truth=$datasets/sift1m.truth.i32.npy
words=$datasets/wordnet384
need_files "$query" "$truth" "$words".{base,query,query_ood}.f16.npy

section() { say "$1"; printf '\n## %s\n\n' "$1"; }
figure() { field "$1" <"$scratch/figures"; }

# load NAME SECONDS OPTION…: searches sift1m and prints a row of the table.
load() {
    "$vicinal" bench load -c sift1m --query "$query" --truth "$truth" --seconds "$2" --json \
        "${@:3}" >"$scratch/figures"
    printf '| %s | %s | %.0f | %.0f | %.0f | %.0f |\n' "$1" "$(recall_in "$scratch/figures")" "$(figure qps)" \
        "$(figure server_cpu_us_per_query)" "$(figure p50_us)" "$(figure p99_us)"
}

printf '%s, %s\n' "$(setting)" "$(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1)"

section 'Import and restart'
start data
"$vicinal" import -c sift1m --metric l2 --element f32 --wait-indexed --json "$base" >"$scratch/figures"
settle
stop
start data
printf '| step | result |\n|---|---:|\n'
printf '| import, every batch synced | %.0f rows/s |\n' "$(figure rows_per_s)"
printf '| until fully indexed | %.0f s |\n' "$(figure indexed_s)"
printf '| restart, until the first answer | %s ms |\n' "$took_ms"

section 'Searches over gRPC'
# Meanwhile the server copies its indexes to large pages and learns from the queries.
load warm 3 --min-recall 0.95 >/dev/null
sleep 15
printf '| searched | recall@10 | queries/s | CPU µs a query | p50 µs | p99 µs |\n'
printf '|---|---:|---:|---:|---:|---:|\n'
load '8 clients' 8 --min-recall 0.95 --clients 8
load '8 clients, at half that rate' 4 --min-recall 0.95 --clients 8 \
    --rate $(($(printf '%.0f' "$(figure qps)") / 2))
load '1,000 clients' 4 --min-recall 0.95 --clients 1000
load 'exact, 1 client' 3 --exact --clients 1
load 'exact, 32 clients' 3 --exact --clients 32
stop
rm -rf "$scratch/data"

section 'Recall bounds'
start data
"$vicinal" bench recall -c words --keep --base "$words.base.f16.npy" --metric cosine --limit 50000 \
    --query "$words.query.f16.npy" --query "$words.query_ood.f16.npy" --queries-max 200 -k 10
section 'Plans'
"$vicinal" bench plans -c words --query "$words.query.f16.npy" --filters 200 --rounds 3
stop

section 'Filters'
benches/filtered.sh --rounds 1 --seconds 2
section 'Searches during inserts'
ROWS=200000 MIN_RECALL=0.95 SECONDS_IDLE=5 SECONDS_MIXED=20 benches/mixed.sh
section 'Updates and deletes'
ROWS=200000 benches/updates.sh
section 'Snapshots'
ROWS=200000 benches/snapshots.sh
