#!/usr/bin/env bash
# Runs load scenarios, each against new servers of its own. Progress goes to stderr, and the
# reports to stdout. The exit code is 1 if a scenario misses its share of successes.
#
#   benches/operations/endurance.sh [SCENARIO…] [-- FLAGS OF bench load]
#
# A scenario is a file, or 100, 1000 or 10000 for those in benches/operations/scenarios. Without one, all three
# run, which takes 100 minutes. A file whose name ends in -3-nodes.yaml gets three nodes.
#
#   DURATION  seconds for each scenario, instead of its own
#   NODES     the number of nodes, instead of that in the file's name
#   ROWS      the rows to load (100000), which are made up with DIM (128) dimensions
#   BASE      a file of rows to load instead, with METRIC (l2); QUERY is a file of queries
#   SEAL_S    seal growing rows after so many seconds, so that a leak shows sooner; not with BASE
#   PROFILE_S take a CPU profile of the first node for so many seconds, from the start
#   LOGS      a folder that keeps the servers' logs
#   VICINAL   another binary than target/release/vicinal
#
# The servers take their settings from the environment, such as VICINAL_SEARCH__THREADS=1.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/../stage.sh"
# shellcheck source=benches/nodes.sh
source "$here/../nodes.sh"

files=()
while (($#)) && [[ $1 != -- ]]; do
    if [[ $1 == -* ]]; then
        sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
        exit
    fi
    if [[ $1 =~ ^[0-9]+$ ]]; then files+=("$here/scenarios/$1"-users*.yaml); else files+=("$1"); fi
    shift
done
flags=("${@:2}")
((${#files[@]})) || files=("$here"/scenarios/{100,1000,10000}-users*.yaml)
need_files "${files[@]}" ${BASE:+"$BASE"} ${QUERY:+"$QUERY"}
[[ -z ${QUERY:-} ]] || flags+=(--query "$QUERY")
[[ -z ${DURATION:-} ]] || flags+=(--seconds "$DURATION")
[[ -z ${SEAL_S:-} || -z ${BASE:-} ]] || fail "SEAL_S is for made-up rows: leave it or BASE out"
set_empty_stage

load_rows() {
    if [[ -n ${BASE:-} ]]; then
        "$vicinal" import -c rows --metric "${METRIC:-l2}" --limit "${ROWS:-100000}" "$BASE"
    else
        "$vicinal" bench ingest --keep rows --rows "${ROWS:-100000}" --dim "${DIM:-128}" \
            --metric "${METRIC:-l2}" --batch-rows 1000 --workers 2
        if [[ -n ${SEAL_S:-} ]]; then
            printf '%s\n' 'collection: rows' "segments: { max_interval_s: $SEAL_S }" \
                "vectors: [{ name: vector, dimension: ${DIM:-128}, metric: ${METRIC:-l2} }]" >"$scratch/rows.yaml"
            "$vicinal" apply -f "$scratch/rows.yaml"
        fi
    fi
    "$vicinal" flush -c rows --wait-indexed
}

status=0
for file in "${files[@]}"; do
    name=$(basename "$file" .yaml) nodes=1
    if [[ $name =~ -([0-9]+)-nodes$ ]]; then nodes=${BASH_REMATCH[1]}; fi
    say "$name: $(setting)"
    start_nodes "${NODES:-$nodes}" "$name"
    load_rows >&2
    # The benchmark ends in good order after Ctrl-C, which alone would not stop this loop.
    trap 'exit 130' INT
    if [[ -n ${PROFILE_S:-} ]]; then
        "$vicinal" profile cpu --seconds "$PROFILE_S" --address "${VICINAL_ADDRESS%%,*}" >&2 &
    fi
    "$vicinal" bench load -c rows --scenario "$file" "${flags[@]}" || status=1
    [[ -z ${PROFILE_S:-} ]] || wait $! || status=1
    stop_nodes || status=1
done
exit "$status"
