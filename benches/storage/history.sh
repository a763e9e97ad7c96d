#!/usr/bin/env bash
# Measures what the past costs, and how fast undo, undrop and clones are. Run nothing else
# meanwhile. Progress goes to stderr, a Markdown table to stdout.
#
#   VICINAL_DATASETS=DIR [OLD=PROGRAM] benches/storage/history.sh [PART…]
#
# The parts are: writes past limit far cluster searches verify undrop clone undo. The last five
# share one load. DIR holds sift1m.base.u8.npy (or .zst) and sift1m.query.u8.npy. OLD is a program
# without a past, which runs in turns with VICINAL. ROWS, PAIRS and SECONDS_EACH change the load.
# The part limit ends after LIMIT_SECONDS=60 for each program. LIMIT_RATE bounds its rows a second.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh
# shellcheck source=benches/nodes.sh
source benches/nodes.sh

rows=${ROWS:-1000000} new=$vicinal
set_stage 'sift1m.base.u8.npy[.zst]'
find_base sift1m
query=$datasets/sift1m.query.u8.npy
need_files "$query"

row() { printf '| %s | %s |\n' "$1" "$2"; }
run() { "$new" "$@" 2>"$scratch/said" || fail "$*: $(<"$scratch/said")"; }
put() { run import -c docs --json "$base" --limit "$@" | field seconds | awk -v rows="$1" '{ print rows / $1 }'; }
rest() { run flush -c docs --wait-indexed >/dev/null && sleep 2 && settle; }
rate() { run bench load -c docs --query "$query" --effort 64 --seconds "${SECONDS_EACH:-5}" --json | field qps | grep .; }
past() { run history -c docs --json | field bytes; }
answers() { run count -c docs && run search -c docs --file "$query" --row 0 -k 100 --json; }
used() { du -scb "$VICINAL_STORAGE__DIRECTORY/groups" "$scratch/store" | awk 'END { print $1 }'; }
crash() { stop_nodes && rm -rf "$scratch/fresh"; }

# Runs a command, which takes $ms and prints $answer.
timed() {
    local began=${EPOCHREALTIME/./}
    answer=$(run "$@" --json)
    ms=$(((${EPOCHREALTIME/./} - began) / 1000))
}

# create INDEX TIER
create() {
    printf '%s\n' 'collection: docs' "tier: $2" 'columns: [{name: n, type: int64, nullable: true}]' \
        "vectors: [{name: vector, dimension: 128, metric: l2, index: {kind: $1}}]" >"$scratch/docs.yaml"
    run apply -f "$scratch/docs.yaml" >/dev/null
}

# Starts a server on the indexed rows. OLD loads them, so that both programs search the same graph.
loaded() {
    if [[ ! -d $scratch/new ]]; then
        vicinal=${OLD:-$new} start new
        create AUTO near; put "$rows" >/dev/null; rest; stop
        [[ -z ${OLD:-} ]] || cp -a "$scratch/new" "$scratch/old"
    fi
    start "${1:-new}"
}

# Calls the function $2 with `old` and `new` in turns, $1 times.
in_turns() {
    for _ in $(seq "$1"); do
        [[ -z ${OLD:-} ]] || vicinal=$OLD "$2" old
        "$2" new
    done
}

# Prints the rates in the files $2.new and $2.old, and the ratio of their sums.
compare() {
    touch "$scratch/$2.old"
    row "$1" "$(paste "$scratch/$2".{new,old} | awk '{ a += $1; b += $2; printf "%.0f%s; ", $1, $2 ? " against " int($2) : "" }
        END { if (b) printf "ratio %.3f", a / b }')"
}

write_once() {
    start fresh; create AUTO near
    put "$rows" >>"$scratch/load.$1"
    put "$rows" --upsert >>"$scratch/upsert.$1"
    crash
}
part_writes() {
    in_turns "${PAIRS:-3}" write_once
    compare 'load, rows/s' load
    compare 'upserts of every row, rows/s' upsert
}

search_once() { loaded "$1"; SECONDS_EACH=1 rate >/dev/null; rate >>"$scratch/search.$1"; stop; }
part_searches() { in_turns "${PAIRS:-3}" search_once; compare searches/s search; }

# A segment is merged once more than a fifth of it is dead, so a tenth may leave no past yet.
part_past() {
    start fresh; create FLAT near; put "$rows" >/dev/null; rest
    row 'past after a load' "$(past) bytes"
    for tenths in 1 2 3; do
        put $((rows / 10)) --upsert --first-id $((rows * tenths / 10)) >/dev/null; rest
        row "past after $tenths/10 is replaced" "$(past) bytes for $((rows * tenths * 52)) of ids and vectors; $(
            field deleted_bytes <"$scratch/stats") wait for a merge"
    done
    crash
}

# Forty rounds over all rows would take too long, so a tenth of them is live. An import repeats refused
# writes, so the server counts them.
limit_once() {
    local live=$((rows > 1000000 ? rows / 10 : 100000)) most=${LIMIT_SECONDS:-60} rounds=0 refused began=$SECONDS
    VICINAL_STORAGE__LIMIT_BYTES=$((live * 2080)) VICINAL_STORAGE__DISK_RESERVE_BYTES=$((live * 260)) start fresh
    create FLAT near
    while ((rounds < 40 && SECONDS - began < most)); do
        timeout "$most" "$new" import -c docs --upsert --limit "$live" --rate "${LIMIT_RATE:-1000000}" "$base" \
            &>"$scratch/said" || break
        ((++rounds))
    done
    say "the last import: $(tail -n 1 "$scratch/said")"
    refused=$(curl -fsS "$VICINAL_HTTP__ADDRESS/metrics" | awk 'tolower($0) ~ /^[^#]*resource_?exhausted/ { n += $NF } END { print n + 0 }')
    row "upserts of ten times a limit of $((live * 2080)) bytes, $1" "$rounds of 40 rounds, $refused refusals, in $((SECONDS - began)) s"
    crash
}
part_limit() { in_turns 1 limit_once; }

part_verify() {
    loaded; SECONDS_EACH=1 rate >/dev/null
    rate >"$scratch/verify.old"
    while [[ ! -e $scratch/enough ]]; do timed verify -c docs; echo "$ms" >"$scratch/ms"; done &
    writer=$!
    { rate; rate; } >"$scratch/verify.new"
    touch "$scratch/enough"; wait "$writer"; writer=''
    rate >>"$scratch/verify.old"
    compare "searches/s during a verify of $(<"$scratch/ms") ms, against before and after it" verify
    stop
}

# Drops, calls the function $2, and brings the drop back.
undrop_after() {
    answers >"$scratch/before"
    run drop -c docs --yes
    "$2"
    timed undrop -c docs
    row "undrop, $1" "$ms ms; indexed at once: $(run describe -c docs --json | field fully_indexed)"
    answers | cmp -s - "$scratch/before" || fail 'the answers differ after the undrop'
}
restart() { crash; start new; }
part_undrop() { loaded; undrop_after 'after SIGKILL and a start' restart; stop; }

kill_last() { { kill -KILL "${server##* }" && wait "${server##* }"; } 2>/dev/null || true; server=${server% *}; }
part_cluster() {
    local VICINAL_ADDRESS
    start_nodes 3 cluster; create AUTO near; put "$rows" >/dev/null; rest
    undrop_after 'three nodes with one killed' kill_last
    crash
}

clone() {
    local before
    before=$(used)
    timed clone -c docs --into "${@:2}"
    row "clone, $1" "$ms ms, $(($(used) - before)) bytes, $(field rows <<<"$answer") rows"
}
part_far() {
    VICINAL_TIERING__STORE=$scratch/store start fresh
    create AUTO far; put "$rows" >/dev/null; rest
    clone 'of now, far' now
    crash
}
part_clone() {
    loaded
    clone 'of now, near' now
    moment=$(date -u +%FT%T.%6NZ)
    put $((rows / 10)) --upsert --first-id $((rows / 2)) >/dev/null; rest
    clone 'of a moment before a tenth was replaced' before --at "$moment"
    for copy in now before; do run drop -c $copy --yes; done
    stop
}

# undo ROWS COMMAND…
undo() {
    timed undo -c docs --write "$(run "${@:2}" -c docs --filter "id < $1" --json | field session)"
    [[ $(run count -c docs --filter "id < $rows and n is null" | tr -d ,) == "$rows" ]] || fail "rows are missing: $answer"
    row "undo of \`$2\` of $1 rows, beside 1,000 new rows/s" "$(($1 * 1000 / ms)) rows/s"
}
part_undo() {
    loaded
    "$new" import -c docs --first-id "$rows" --rate 1000 --batch-rows 100 "$base" &>/dev/null &
    writer=$!
    # One update takes no more.
    undo $((rows < 65536 ? rows : 65536)) update --set n=1
    undo "$rows" delete
    kill "$writer"; writer=''
    crash; rm -rf "$scratch"/{new,old}
}

(($#)) || set -- writes past limit far cluster searches verify undrop clone undo
for part; do declare -F "part_$part" >/dev/null || fail "there is no part '$part'"; done
mkdir "$scratch/store"
printf '%s, %s rows\n\n| measured | value |\n|---|---|\n' "$(setting)" "$rows"
for part; do say "$part, after $SECONDS s"; "part_$part"; done
