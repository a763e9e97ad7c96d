#!/usr/bin/env bash
# Measures how soon a node that needs a seed is ready, while writes go on at half of what three nodes take.
# The node is killed, and starts again when the others have purged its entries. It makes its own data.
#
#   benches/cluster/catch-up.sh
#
# ROWS (300000) measure the capacity. The node is away for AWAY_S (10), and the writes last for WRITE_S (60).
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/../stage.sh"
# shellcheck source=benches/nodes.sh
source "$here/../nodes.sh"

set_empty_stage
export VICINAL_SEARCH__PROFILE_MACHINE=false VICINAL_STORAGE__LOG_MAX_BYTES=$((64 << 20))
batch=500 users=4
start_nodes 3 catch-up
capacity=$("$vicinal" bench ingest --rows "${ROWS:-300000}" --batch-rows $batch --workers $users --keep rows --json |
    field rows_per_second)
rate=$(awk -v rows="$capacity" -v share=$((2 * batch * users)) 'BEGIN { print rows / share }')
printf 'users: %s\nrate: %s\nduration: %ss\nmix:\n  - insert:\n      rows: %s\nkeep_rows: true\n' \
    $users "$rate" "${WRITE_S:-60}" $batch >"$scratch/scenario.yaml"

others=${VICINAL_ADDRESS%,*}
{ kill -KILL "${server##* }" && wait "${server##* }"; } 2>/dev/null || true
server=${server% *}
"$vicinal" bench load --address "$others" -c rows --scenario "$scratch/scenario.yaml" >"$scratch/load" &
writer=$!
sleep "${AWAY_S:-10}"

began=$SECONDS log=${LOGS:-$scratch}/catch-up.3.again.log
VICINAL_STORAGE__DIRECTORY=$scratch/nodes/3 VICINAL_SERVER__ADDRESS=127.0.0.1:0 VICINAL_HTTP__ADDRESS=127.0.0.1:0 \
    "$vicinal" serve --cluster-address 127.0.0.1:0 --join "${others%,*}" >"$log" 2>&1 &
server+=" $!"
address_in "$log" $! >/dev/null
http=$(sed -n 's/.* and \([^ ]*\) (HTTP).*/\1/p' "$log")
until curl --silent --fail --output /dev/null "http://$http/readyz"; do
    kill -0 "$writer" 2>/dev/null || fail "the node is not ready when the writes end: $(cat "$scratch/load")"
    sleep 0.2
done
ready_s=$((SECONDS - began))
seeds=$(curl --silent "http://$http/metrics" | sed -n 's/^vicinal_seeds_adopted_total //p')
((${seeds:-0} > 0)) || fail 'the node needed no seed; raise AWAY_S'

printf '%s\n\n' "$(setting)"
printf '| capacity, rows/s | seeds | ready after, s |\n|--:|--:|--:|\n| %.0f | %d | %d |\n\n' "$capacity" "$seeds" "$ready_s"
status=0
wait "$writer" || status=$?
sed -n "/OPERATION/,\$p" "$scratch/load"
exit "$status"
