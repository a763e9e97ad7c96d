#!/usr/bin/env bash
# Measures an import of sift1m, a restart, and exact searches of all its rows. Takes about three minutes
# on two cores; run nothing else meanwhile.
#
#   VICINAL_DATASETS=DIR benches/searches/exact.sh
#
# DIR holds sift1m, as benches/README.md describes it. VICINAL names another binary than
# target/release/vicinal, SCRATCH the place of the data.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

set_stage 'sift1m.base.u8.npy[.zst]'
find_base sift1m
query=$datasets/sift1m.query.u8.npy
truth=$datasets/sift1m.truth.i32.npy
need_files "$query" "$truth"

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

section 'Exact searches'
printf '| searched | recall@10 | queries/s | CPU µs a query | p50 µs | p99 µs |\n'
printf '|---|---:|---:|---:|---:|---:|\n'
load 'exact, 1 client' 3 --exact --clients 1
load 'exact, 32 clients' 3 --exact --clients 32
stop
