#!/usr/bin/env bash
# One server or a cluster on loopback, sourced behind stage.sh. The system chooses the ports, so
# several scripts can run at once.
# shellcheck disable=SC2154 # stage.sh sets them
set -euo pipefail

# Makes the directory $scratch, which goes with the servers in the end.
set_empty_stage() {
    need_vicinal
    scratch=$(mktemp -d "${SCRATCH:-${TMPDIR:-/tmp}}/vicinal-$bench.XXXXXXXX")
    # shellcheck disable=SC2034 # clear_stage reads it
    server='' writer=''
    trap clear_stage EXIT
}

# Starts $1 nodes with empty directories, and names them in VICINAL_ADDRESS. Their logs are kept
# as $LOGS/$2.NODE.log if LOGS is set.
start_nodes() {
    local node log address flags=() addresses=()
    [[ $1 =~ ^[1-9][0-9]*$ ]] || fail "'$1' is no number of nodes"
    mkdir -p "${LOGS:-$scratch}"
    for ((node = 1; node <= $1; node++)); do
        log=${LOGS:-$scratch}/$2.$node.log
        : >"$log"
        (($1 == 1)) || flags=(--cluster-address 127.0.0.1:0)
        if ((node > 1)); then
            "$vicinal" cluster invite --address "${addresses[0]}" >"$scratch/token$node" 2>>"$log" ||
                fail "no invitation: $(tail -n 3 "$log")"
            flags+=(--join "${addresses[0]}" --token-file "$scratch/token$node")
        fi
        VICINAL_STORAGE__DIRECTORY=$scratch/nodes/$node VICINAL_SERVER__ADDRESS=127.0.0.1:0 \
            VICINAL_HTTP__ADDRESS=127.0.0.1:0 "$vicinal" serve "${flags[@]}" >>"$log" 2>&1 &
        server+=" $!"
        address=$(address_in "$log" $!)
        addresses+=("$address")
        say "node $node is process $! at $address"
    done
    VICINAL_ADDRESS=$(IFS=, && echo "${addresses[*]}")
    export VICINAL_ADDRESS
    (($1 == 1)) || "$vicinal" cluster status --wait whole --nodes "$1" >/dev/null
}

# Waits until the process $2 has named its address in the log $1.
address_in() {
    local waited
    for ((waited = 0; waited < 1200; waited++)); do
        sed -n 's/.* serves \([^ ]*\) (gRPC).*/\1/p' "$1" | grep . && return
        kill -0 "$2" 2>/dev/null || fail "a node did not start: $(tail -n 3 "$1")"
        sleep 0.1
    done
    fail "a node has not logged its address in two minutes; it needs the log level info"
}

# Stops the nodes, and removes their data. It fails if one had ended before.
stop_nodes() {
    local child status=0
    for child in $server; do
        if kill -0 "$child" 2>/dev/null; then
            { kill -KILL "$child" && wait "$child"; } 2>/dev/null || true
        else
            say "process $child has ended during the run"
            status=1
        fi
    done
    server=''
    rm -rf "$scratch/nodes"
    return "$status"
}
