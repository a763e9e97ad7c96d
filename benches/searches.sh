#!/usr/bin/env bash
# Compares the CPU time of searches in two servers that have the same index, in pairs. It takes about
# five minutes. Run nothing else meanwhile. Progress goes to stderr, a Markdown table to stdout.
#
#   VICINAL_DATASETS=DIR OLD=$(benches/baseline.sh) benches/searches.sh
#
# DIR holds wordnet384, as benches/README.md describes it. VICINAL names the new program.
# PAIRS=15 and SECONDS_EACH=1 change the load.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=benches/stage.sh
source benches/stage.sh
# shellcheck source=benches/nodes.sh
source benches/nodes.sh

old=${OLD:-}
[[ -n $old ]] || fail 'set OLD to the program to compare with, such as that of benches/baseline.sh'
[[ -x $old ]] || fail "OLD is $old, which is no program"
set_stage wordnet384.base.f16.npy
words=$datasets/wordnet384
need_files "$words".{base.f16.npy,query.f16.npy,rows.parquet}
declare -A addresses

# OLD builds the index, so that both programs can open it.
load() {
    say 'loading and indexing'
    vicinal=$old start old
    "$old" import -c words --metric cosine --columns "$words.rows.parquet" --wait-indexed "$words.base.f16.npy" >&2
    settle
    stop
    cp -a "$scratch/old" "$scratch/new"
}

# serve NAME PROGRAM
serve() {
    VICINAL_STORAGE__DIRECTORY=$scratch/$1 VICINAL_SERVER__ADDRESS=127.0.0.1:0 VICINAL_HTTP__ADDRESS=127.0.0.1:0 \
        "$2" serve >"$scratch/$1.log" 2>&1 &
    server+=" $!"
    addresses[$1]=$(address_in "$scratch/$1.log" $!)
}

# cpu_us NAME FLAGS…: the server's CPU time for one search. Both servers get the same client.
cpu_us() {
    "$vicinal" bench load --address "${addresses[$1]}" -c words --query "$words.query.f16.npy" \
        --seconds "${SECONDS_EACH:-1}" --json "${@:2}" >"$scratch/load" 2>"$scratch/said" || fail "$(<"$scratch/said")"
    tr -d ' \n' <"$scratch/load" | grep -qF '"errors":{}' || fail "searches have failed: $(<"$scratch/load")"
    field server_cpu_us_per_query <"$scratch/load" | grep .
}

# Prints the first quartile, the median and the third quartile of the numbers on standard input.
quartiles() { sort -g | awk '{ at[NR] = $1 } END { print at[int(NR / 4) + 1], at[int(NR / 2) + 1], at[NR - int(NR / 4)] }'; }

# compare TITLE FLAGS…: each program begins half of the pairs. The first pair only warms the caches.
compare() {
    local pair name order low middle high old_us
    local -A took
    say "$1"
    : >"$scratch/pairs"
    for ((pair = 0; pair <= ${PAIRS:-15}; pair++)); do
        ((pair % 2)) && order=(old new) || order=(new old)
        for name in "${order[@]}"; do took[$name]=$(cpu_us "$name" "${@:2}"); done
        ((pair == 0)) || echo "${took[old]} ${took[new]}" >>"$scratch/pairs"
    done
    read -r _ old_us _ < <(awk '{ print $1 }' "$scratch/pairs" | quartiles)
    read -r low middle high < <(awk '{ print $2 / $1 }' "$scratch/pairs" | quartiles)
    printf '| %s | %.0f | %.2f (%.2f to %.2f) |\n' "$1" "$old_us" "$middle" "$low" "$high"
}

load
serve old "$old"
serve new "$vicinal"
printf '%s\n\n| search | OLD: CPU µs | new ÷ OLD (quartiles) |\n|---|--:|--:|\n' "$(setting)"
compare 'ten rows' --effort 64
compare 'ten rows with two columns, under a filter' --effort 64 --columns word,gloss --filter 'category = "noun.person"'
compare 'ten rows, exactly' --exact
