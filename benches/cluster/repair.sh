#!/usr/bin/env bash
# Flips a bit in one of three collections. It prints which of them the schedule of one node still backs up,
# and how soon three nodes repair the file after a snapshot has found it. It makes its own data.
#
#   benches/cluster/repair.sh [PROGRAM]
#
# Each collection has ROWS (100000). It fails if a backup or the repair takes over PATIENCE_S (60).
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/../stage.sh"
# shellcheck source=benches/nodes.sh
source "$here/../nodes.sh"

# Repeats a command until it succeeds, or the patience ends.
await() {
    local end=$((SECONDS + ${PATIENCE_S:-60}))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || return 1
        sleep 0.1
    done
}

# Starts $1 nodes with the collections, and flips a bit in $file, which the first node has.
start_damaged() {
    local name byte at=$((4096 + 17))
    VICINAL_SNAPSHOTS__STORE=$scratch/backups$1 start_nodes "$1" "repair$1"
    for name in damaged first second; do
        printf 'collection: %s\nreplicas: %s\nvectors: [{name: v, dimension: 2, metric: l2, index: {kind: FLAT}}]\n' \
            "$name" "$1" >"$scratch/collection.yaml"
        "$vicinal" apply -f "$scratch/collection.yaml"
        "$vicinal" import -c "$name" "$scratch/rows.csv"
        "$vicinal" flush -c "$name" --wait-indexed
        [[ $name != damaged ]] || await find_file
    done >&2
    byte=$(od -An -tu1 -j "$at" -N 1 "$file")
    printf '%b' "\\0$(printf %o $((byte ^ 1)))" | dd of="$file" bs=1 seek="$at" conv=notrunc status=none
}

find_file() { file=$(find "$scratch/nodes/1/groups" -name '*.rows' -print -quit) && [[ -n $file ]]; }

has_backup() { "$vicinal" snapshot list --json | grep -F '"snapshot"'; }

is_repaired() { [[ ! -e $file ]] && "$vicinal" cluster status --wait whole --nodes 3 --timeout 1s; }

# Prints the collections that a restore of the latest snapshot gives back with all their rows.
backed_up() {
    local name names=()
    for name in damaged first second; do
        "$vicinal" snapshot restore latest -c "$name" --into "copy_$name" >&2 || continue
        [[ $("$vicinal" count -c "copy_$name" | tr -d ,) != "$rows" ]] || names+=("$name")
    done
    echo "${names[*]:-none}"
}

vicinal=${1:-$vicinal}
rows=${ROWS:-100000}
set_empty_stage
export VICINAL_SEARCH__PROFILE_MACHINE=false VICINAL_FLUSH__COMPACTION=false
awk -v rows="$rows" 'BEGIN { print "id,v"; for (n = 0; n < rows; n++) print n ",[" n " 1]" }' >"$scratch/rows.csv"

# The schedule begins after the damage, so that no earlier backup counts.
start_damaged 1
server=${server# }
stop
VICINAL_SNAPSHOTS__STORE=$scratch/backups1 VICINAL_SNAPSHOTS__EVERY_S=1 start_nodes 1 repair1.again
await has_backup || say 'no backup was taken'
alone=$(backed_up)
stop_nodes

start_damaged 3
VICINAL_ADDRESS=${VICINAL_ADDRESS%%,*}
await "$vicinal" cluster status --wait whole --nodes 3 --timeout 1s
began=${EPOCHREALTIME/./}
"$vicinal" snapshot create -c damaged >&2 || true
seconds=never
if await is_repaired; then
    seconds=$(awk -v us=$((${EPOCHREALTIME/./} - began)) 'BEGIN { printf "%.1f", us / 1e6 }')
    await "$vicinal" snapshot create || say 'no snapshot was taken'
fi
together=$(backed_up)

printf '%s\n\n| nodes | from finding to repair, s | backed up |\n|--:|--:|---|\n' "$(setting)"
printf '| 1 | | %s |\n| 3 | %s | %s |\n' "$alone" "$seconds" "$together"
[[ $alone == 'first second' && $together == 'damaged first second' ]]
