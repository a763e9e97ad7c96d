#!/usr/bin/env bash
# Measures what idle collections of 50 rows cost: the share of a core, the heap, and the
# requests to the store. Takes about five minutes on two cores; run nothing else meanwhile.
# Progress goes to stderr, a Markdown table to stdout. It makes its own data.
#
#   benches/storage/idle.sh [--near] [PROGRAM=target/release/vicinal]
#
# The collections are far ones over a directory, or with --near near ones without a store.
# COLLECTIONS (1000) and WATCH_S (30) change the load, SCRATCH the place of the data.
set -euo pipefail

tier=far
if [[ ${1:-} == --near ]]; then tier=near && shift; fi
if (($# > 0)); then VICINAL=$(realpath "$1"); fi
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

collections=${COLLECTIONS:-1000}
watch_s=${WATCH_S:-30}

VICINAL_DATASETS=none set_stage nothing
command -v curl >/dev/null || fail "curl is missing: apt-get install curl"
if [[ $tier == far ]]; then
    mkdir "$scratch/store"
    export VICINAL_TIERING__STORE=$scratch/store VICINAL_TIERING__TIER=far
    export VICINAL_TIERING__PACK_AFTER_S=0
fi

scrape() { curl -sSf "http://$VICINAL_HTTP__ADDRESS/metrics" >"$scratch/metrics"; }

# Prints the sum of a metric in the last scrape, or nothing if it is not there.
metric() {
    awk -v name="$1" '$1 == name || index($1, name "{") == 1 { sum += $NF; found = 1 }
        END { if (found) printf "%.0f", sum }' "$scratch/metrics"
}

# Prints the nanoseconds that the server's threads have run.
cpu_ns() { cat /proc/"$server"/task/*/schedstat | awk '{ sum += $1 } END { printf "%.0f", sum }'; }

requests() {
    [[ $tier == far ]] || { echo 0 && return; }
    metric vicinal_store_requests_total | grep . || fail "the server counts no requests to the store"
}

awk 'BEGIN {
    for (row = 0; row < 50; row++) {
        printf "{\"id\": %d, \"vector\": [", row
        for (at = 0; at < 384; at++) printf "%s%.3f", at ? ", " : "", rand()
        print "]}"
    }
}' >"$scratch/rows.jsonl"

start data
say "loading $collections $tier collections"
seq "$collections" | xargs -P 4 -I '{}' \
    "$vicinal" import -c 'tenant{}' --wait-indexed --json "$scratch/rows.jsonl" >/dev/null 2>"$scratch/said" \
    || fail "an import failed: $(tail -n 3 "$scratch/said")"
settle
if [[ $tier == far ]]; then
    packs=$(find "$scratch/store" -name '*.pack' | wc -l)
    ((packs >= collections)) || fail "the store has only $packs packs for $collections collections"
fi
sleep 5
scrape
requests_before=$(requests)
heap=$(($(metric vicinal_memory_used_bytes) - $(awk '/^vicinal_memory_bytes.*"allocator/ { sum += $NF }
    END { printf "%.0f", sum }' "$scratch/metrics")))
touch "$scratch/watched"
# A scrape is large and dear, so it stays outside of the measured time.
sleep 15

say "watching for $watch_s s"
began=${EPOCHREALTIME/./} cpu_before=$(cpu_ns)
sleep "$watch_s"
cpu=$(($(cpu_ns) - cpu_before)) took_us=$((${EPOCHREALTIME/./} - began))
resident_kib=$(awk '$1 == "RssAnon:" { print $2 }' "/proc/$server/status")
scrape
requests_after=$(requests)
written=$(find "$scratch" -path "$scratch/store/*" -newer "$scratch/watched" | wc -l)
idle=$(metric vicinal_idle_shards)
stop

printf '%s, %s %s collections of 50 rows, %s s\n\n' "$(setting)" "$collections" "$tier" "$watch_s"
printf '| idle shards | %% of a core | heap, MB | with free pages and stacks, MB | reads of the store | its changed files |\n|---:|---:|---:|---:|---:|---:|\n'
awk -v idle="${idle:-0}" -v ns="$cpu" -v us="$took_us" -v heap="$heap" -v kib="$resident_kib" \
    -v written="$written" -v requests="$((requests_after - requests_before))" \
    'BEGIN { printf "| %d | %.2f | %.1f | %.1f | %d | %d |\n", idle, ns / us / 10, heap / 1e6, kib * 1024 / 1e6, requests, written }'
