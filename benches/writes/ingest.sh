#!/usr/bin/env bash
# Measures how fast one node and three take a million rows of 128 dimensions, in batches of 100
# and of 5,000. Each run gets new servers, so that its memory is its own. Run nothing else
# meanwhile. Progress goes to stderr, a Markdown table to stdout.
#
#   benches/writes/ingest.sh [FLAGS OF bench ingest]
#
# NODES ("1 3"), BATCHES ("100 5000") and WORKERS ("1 4") are the lists to try. ROWS (1000000)
# changes the load. LOGS is a folder that keeps the servers' logs. VICINAL names another binary than
# target/release/vicinal. The servers take their settings from the environment.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/../stage.sh"
# shellcheck source=benches/nodes.sh
source "$here/../nodes.sh"

if [[ ${1:-} == -h || ${1:-} == --help ]]; then
    sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
    exit
fi
set_empty_stage
# A new server measures its machine in the background, which would count as the cost of writing.
export VICINAL_SEARCH__PROFILE_MACHINE=${VICINAL_SEARCH__PROFILE_MACHINE:-false}

printf '%s\n\n' "$(setting)"
echo '| nodes | batch | workers | rows/s | p50, ms | p99, ms | retries | cores | CPU, µs a row | memory, MiB | making rows |'
echo '|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|'
for nodes in ${NODES:-1 3}; do
    for batch in ${BATCHES:-100 5000}; do
        for workers in ${WORKERS:-1 4}; do
            start_nodes "$nodes" "ingest-$nodes-$batch-$workers"
            "$vicinal" bench ingest --rows "${ROWS:-1000000}" --batch-rows "$batch" --workers "$workers" \
                --json "$@" >"$scratch/report"
            stop_nodes
            for name in rows_per_second p50_us p99_us retries server_cores server_cpu_us_per_row \
                server_memory_bytes_max making_share; do
                printf '%s ' "$(field "$name" <"$scratch/report")"
            done | awk -v run="$nodes | $batch | $workers" '
                function known(form, value, unit) { return value == "null" ? "–" : sprintf(form, value / unit) }
                { printf "| %s | %.0f | %.2f | %.2f | %d | %s | %s | %s | %.0f %% |\n", run, $1, $2 / 1e3, $3 / 1e3, $4,
                    known("%.2f", $5, 1), known("%.2f", $6, 1), known("%.0f", $7, 1048576), 100 * $8 }'
        done
    done
done
