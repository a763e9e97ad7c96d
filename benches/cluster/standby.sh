#!/usr/bin/env bash
# Measures the feed of changes, a standby under kills, and the loss of all disks. Run nothing else
# meanwhile. Progress goes to stderr, a Markdown table to stdout.
#
#   VICINAL_DATASETS=DIR benches/cluster/standby.sh [feed] [faults] [standby] [drill]
#
# DIR holds sift1m.base.u8.npy (or .zst). The drill gets its bucket from tests/s3.sh.
# The part feed needs a PYTHON that has the package vicinal.
# ROWS, RATE, KILLS, INDEX, SECONDS_EACH and EVERY_S (between backups) change the load.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh

rows=${ROWS:-1000000} rate=${RATE:-10000} each=${SECONDS_EACH:-10} every=${EVERY_S:-30}
set_stage 'sift1m.base.u8.npy[.zst]'
find_base sift1m
port=$((10000 + RANDOM % 9000))
declare -A pids

row() { printf '| %s | %s |\n' "$1" "$2"; }
run() { "$vicinal" "$@" 2>"$scratch/said" || fail "$*: $(<"$scratch/said")"; }
at() { echo "127.0.0.1:$((port + $1))"; }
ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
count() { run count -c docs "$@" | tr -d ,; }
p99() { sort -g | awk '{ all[NR] = $1 } END { printf "%.0f ms, of %d samples", 1000 * all[int(NR * .99 + .99)], NR }'; }
await() { local end=$((SECONDS + 600)); until "$@" &>/dev/null; do ((SECONDS < end)) || fail "gave up on $*: $(tail "$scratch/log")"; sleep 0.1; done; }
spawn() { "${@:2}" 2>>"$scratch/log" & pids[$1]=$! server=${pids[*]}; }
finish() { local status=0; wait "${pids[$1]}" || status=$?; unset "pids[$1]"; server=${pids[*]}; return $status; }
crash() { local name; for name; do kill -KILL "${pids[$name]}"; done; for name; do finish "$name" || true; done; } 2>/dev/null
clean() { crash "${!pids[@]}"; rm -rf "$scratch"/{node*,state,enough}; }

# Node 0 is the standby. Node N has the ports N, N + 10 for HTTP, and N + 20 for peers.
node() {
    VICINAL_STORAGE__DIRECTORY=$scratch/node$1 VICINAL_SERVER__ADDRESS=$(at "$1") VICINAL_HTTP__ADDRESS=$(at "1$1") \
        spawn "$1" "$vicinal" serve --cluster-address "$(at "2$1")" "${@:2}"
    await "$vicinal" stats -A "$(at "$1")"
}
join() { run cluster invite >"$scratch/token"; node "$1" --join "$(at 1)" --token-file "$scratch/token"; VICINAL_ADDRESS+=,$(at "$1"); }
found() { VICINAL_ADDRESS=$(at 1); node 1; }
whole() { run cluster status --wait whole --timeout 10min >/dev/null; }
shards() {
    printf '%s\n' 'collection: docs' "shards: $1" 'columns: [{name: n, type: int64, nullable: true}]' \
        "vectors: [{name: vector, dimension: 128, metric: l2, index: {kind: ${INDEX:-AUTO}}}]" >"$scratch/docs.yaml"
    run apply -f "$scratch/docs.yaml" >/dev/null
}
put() { "$vicinal" import -c docs "$base" --first-id "$1" --limit "${@:2}" &>>"$scratch/log"; }

# Inserts $2 rows a second from the id $1 on, $3 at a time. All ids below that in `acked` are acknowledged.
write() {
    local next=$1
    while [[ -d $scratch && ! -e $scratch/enough ]]; do
        if put "$next" "$3" --rate "$2" --batch-rows 100; then echo $((next += $3)) >"$scratch/acked"; else sleep 0.1; fi
    done
}
enough() { touch "$scratch/enough"; finish writer; }
follow() { spawn sync "$vicinal" sync --from "vicinal://$VICINAL_ADDRESS" -A "$(at 0)" --state "$scratch/state" --http "$(at 9)"; }
lag() { curl -fsS "$(at 9)/metrics" | sed -n 's/^vicinal_sync_lag_seconds.* //p'; }
in_step_since() { lag | awk -v most=$(($(ms) - $1)) '{ ok = $1 < 1 && $1 * 1000 < most } END { exit !ok }'; }
ticks() { local pid; for pid in $server; do cat "/proc/$pid/stat"; done | awk '{ n += $14 + $15 } END { print n }'; }
idle() { local before; before=$(ticks); sleep "$each"; echo $((($(ticks) - before) * 10 / each)); }

part_feed() {
    local began before lines
    found; INDEX=FLAT shards 1; put 0 "$rows"; run flush -c docs --wait-indexed >/dev/null; settle
    began=$(ms) lines=$(run changes -c docs --since 1h | wc -l)
    ((lines == rows + 1)) || fail "the feed has $lines lines"
    row 'feed, as JSON Lines' "$((rows * 1000 / ($(ms) - began))) rows/s"
    began=$(ms) lines=$("${PYTHON:-python3}" -c 'import datetime, os, vicinal
docs = vicinal.connect(os.environ["VICINAL_ADDRESS"]).collection("docs")
print(sum(len(change.rows) for page in docs.changes(since=datetime.timedelta(hours=1)) for change in page.changes))')
    ((lines == rows)) || fail "the feed has $lines rows"
    row 'feed, in Python' "$((rows * 1000 / ($(ms) - began))) rows/s"
    before=$(idle)
    spawn reader "$vicinal" changes -c docs --follow > >(while read -r line; do echo "$EPOCHREALTIME $line"; done >"$scratch/seen")
    await grep columns "$scratch/seen"
    row 'an idle reader together with its server' "$(idle) ms of CPU a second, against $before for the server alone"
    put "$rows" $((each * 100)) --rate 100 --batch-rows 1
    await grep "\"id\":$((rows + each * 100 - 1))," "$scratch/seen"
    row 'p99 from the time of a write, which is before its acknowledgement' "$(
        paste <(sed 1d "$scratch/seen" | cut -d'"' -f12 | date -f - +%s.%N) <(sed 1d "$scratch/seen") | awk '{ print $2 - $1 }' | p99)"
}

part_faults() {
    local n reading=(changes -c docs --since 1h --columns n --cursor-file "$scratch/state")
    found; join 2; join 3; shards 1; whole
    spawn reader "$vicinal" "${reading[@]}" --follow >"$scratch/seen"
    spawn writer write 0 $((rate / 2)) "$rate"
    for n in 1 2 3; do sleep 1; crash $n; sleep 2; node $n; whole; done
    shards 2; whole; join 4
    run cluster move --shard 1 --from 1 --to 4 --wait >/dev/null
    enough; kill -TERM "${pids[reader]}"; finish reader
    run "${reading[@]}" >>"$scratch/seen"
    cmp <(sed 1d "$scratch/seen" | grep -o '"id":[0-9]*' | cut -d: -f2 | sort -n) <(seq 0 $(($(count) - 1))) || fail 'the feed differs'
    row 'feed across three kills, a split and a move' "each of $(count) rows came once"
}

# The samples after a kill begin when the lag has once been below a second.
part_standby() {
    local party began before took slowest=0 written=0 sampled=0
    found; shards 1; node 0; follow
    spawn writer write 0 "$rate" $((rate * 5))
    for _ in $(seq "${KILLS:-10}"); do for party in sync 0 1; do
        began=$(ms); crash $party
        if [[ $party == sync ]]; then follow; else node $party; fi
        await in_step_since "$began"
        took=$(($(ms) - began)) slowest=$((took > slowest ? took : slowest)) began=$(ms) before=$(count)
        for _ in {1..25}; do sleep 0.1; lag >>"$scratch/lags"; done
        written=$((written + $(count) - before)) sampled=$((sampled + $(ms) - began))
    done; done
    enough; await in_step_since "$(ms)"
    row "lag p99 between kills, at $((written * 1000 / sampled)) rows/s" "$(p99 <"$scratch/lags")"
    row "from a kill to a lag below 1 s, the longest of 3 × ${KILLS:-10}" "$slowest ms"
    took=$(run sync --from "vicinal://$VICINAL_ADDRESS" -A "$(at 0)" --check)
    row --check "$took"
}

part_drill() { tests/s3.sh benches/cluster/standby.sh; }
has_backup() { (($(run snapshot list --json | field rows | sed 's/^/0+/') + 0 >= rows)); }
lost() { echo "$(($(<"$scratch/acked") - $(count --filter "id < $(<"$scratch/acked")" "$@"))) of $(<"$scratch/acked") acknowledged rows are lost"; }
# tests/s3.sh calls it by this name.
part_real_s3() {
    local began took
    export AWS_ENDPOINT=$VICINAL_TEST_S3 AWS_ALLOW_HTTP=true AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=testtest
    export VICINAL_SNAPSHOTS__STORE=s3://test/backups
    VICINAL_SNAPSHOTS__EVERY_S=$every found; join 2; join 3; shards 1; whole; node 0; follow
    put 0 "$rows"; spawn writer write "$rows" 1000 200
    await in_step_since "$(ms)"; await has_backup; sleep $((every / 2))
    began=$(ms); crash 1 2 3 sync
    run search -c docs --id 0 -A "$(at 0)" >/dev/null
    took=$(($(ms) - began)); enough
    row 'drill: the standby' "answers after $took ms; $(lost -A "$(at 0)")"
    clean; began=$(ms); found; join 2; join 3
    run snapshot restore latest >/dev/null; run search -c docs --id 0 >/dev/null
    took=$(($(ms) - began)); whole
    row "drill: a backup every $every s" "answers after $took ms, three copies after $(($(ms) - began)) ms; $(lost)"
}

(($#)) || set -- feed faults standby drill
for part; do declare -F "part_$part" >/dev/null || fail "there is no part '$part'"; done
[[ $1 == real_s3 ]] || printf '%s, %s rows\n\n| measured | value |\n|---|---|\n' "$(setting)" "$rows"
for part; do say "$part, after $SECONDS s"; "part_$part"; clean; done
