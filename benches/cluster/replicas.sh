#!/usr/bin/env bash
# Compares three nodes with one: the CPU time of their index builds, and how searches spread over
# the replicas. Takes about a minute for each pair; run nothing else meanwhile. Progress goes to
# stderr, Markdown tables to stdout.
#
#   VICINAL_DATASETS=DIR benches/cluster/replicas.sh
#
# DIR holds wordnet384.base.f16.npy and wordnet384.query.f16.npy. ROWS (50000) changes the load, and
# PAIRS (3) the number of runs. VICINAL names another binary than target/release/vicinal.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

set_stage wordnet384.base.f16.npy
base=$datasets/wordnet384.base.f16.npy query=$datasets/wordnet384.query.f16.npy
need_files "$base" "$query"
port=${VICINAL_ADDRESS##*:}

# The address of node $1 for clients (0), HTTP (1) or other nodes (2).
address() { echo "127.0.0.1:$((port + 3 * ($1 - 1) + $2))"; }

# Starts $1 nodes, and loads the rows.
load() {
    local node joining=()
    for node in $(seq "$1"); do
        if ((node > 1)); then
            "$vicinal" cluster invite >"$scratch/token$node" 2>>"$scratch/log"
            joining=(--join "$VICINAL_ADDRESS" --token-file "$scratch/token$node")
        fi
        VICINAL_STORAGE__DIRECTORY=$scratch/nodes/$node VICINAL_SERVER__ADDRESS=$(address "$node" 0) \
            VICINAL_HTTP__ADDRESS=$(address "$node" 1) \
            "$vicinal" serve --cluster-address "$(address "$node" 2)" "${joining[@]}" >>"$scratch/log" 2>&1 &
        server+=" $!"
        until "$vicinal" health --http "$(address "$node" 1)" >/dev/null 2>&1; do
            kill -0 $! 2>/dev/null || fail "node $node did not start: $(tail -n 3 "$scratch/log")"
            sleep 0.1
        done
    done
    {
        "$vicinal" cluster status --wait whole --nodes "$1"
        "$vicinal" import -c words --metric cosine --limit "${ROWS:-50000}" "$base"
        "$vicinal" flush -c words --wait-indexed
    } >>"$scratch/log" 2>&1
}

unload() {
    local child
    for child in $server; do kill -TERM "$child" && wait "$child"; done
    server=''
    rm -r "$scratch/nodes"
}

# A counter of node $2, which is 0 until it has counted.
counter() {
    python3 -c 'import sys, urllib.request; print(urllib.request.urlopen(sys.argv[1]).read().decode())' \
        "http://$(address "$2" 1)/metrics" | awk -v name="$1" '$1 ~ "^" name { sum += $2 } END { printf "%d\n", sum }'
}

counters() { for node in $(seq "$2"); do counter "$1" "$node"; done | xargs; }

# Searches through the addresses $2 for five seconds, and prints a row named $1.
spread() {
    local before searches
    before=$(counters vicinal_searches_answered_total 3)
    searches=$("$vicinal" bench load --address "$2" -c words --query "$query" --seconds 5 --json | field queries)
    echo "$before $(counters vicinal_searches_answered_total 3)" | awk -v name="$1" -v asked="$searches" '{
        a = $4 - $1; b = $5 - $2; c = $6 - $3; all = a + b + c
        printf "| %s | %d | %.1f %%, %.1f %%, %.1f %% | %.3f |\n", name, asked, 100 * a / all, 100 * b / all, 100 * c / all, all / asked }'
}

echo '| CPU time of builds, one node | three nodes together | ratio | builds on each node |'
echo '|--:|--:|--:|---|'
for pair in $(seq "${PAIRS:-3}"); do
    say "pair $pair"
    load 1
    alone=$(counter vicinal_index_build_cpu_microseconds_total 1)
    unload
    load 3
    counters vicinal_index_build_cpu_microseconds_total 3 |
        awk -v alone="$alone" -v builds="$(counters vicinal_index_builds_total 3)" '{
            all = $1 + $2 + $3
            printf "| %.1f s | %.1f s | %.2f | %s |\n", alone / 1e6, all / 1e6, all / alone, builds }'
    ((pair == ${PAIRS:-3})) || unload
done

echo
echo '| searches sent to | searches | answered by each node | answers for each search |'
echo '|---|--:|---|--:|'
spread 'one address' "$(address 1 0)"
spread 'three addresses' "$(address 1 0),$(address 2 0),$(address 3 0)"
unload
