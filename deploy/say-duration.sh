#!/usr/bin/env bash
# Says how long a command of the Makefile will take on this machine.
#
#   deploy/say-duration.sh demo|check|test|build
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
target=${CARGO_TARGET_DIR:-target}
cores=$(nproc 2>/dev/null || sysctl -n hw.ncpu)

# Turns minutes of CPU time on a Xeon of 2 GHz into a range for this machine. A recent core is up to
# twice as fast. Crates wait for each other, so more than eight cores gain little.
minutes() {
    local useful=$((cores < 8 ? cores : 8))
    printf '%d to %d minutes' $((($1 + 2 * useful - 1) / (2 * useful))) $((($1 + useful - 1) / useful + 1))
}

# compiling FILE CPU_MINUTES: FILE is a pattern for what the build leaves at its end.
compiling() {
    if compgen -G "$target/$1" >/dev/null; then
        printf 'Only what has changed is compiled.'
    else
        printf 'The first build takes %s on %d cores.' "$(minutes "$2")" "$cores"
    fi
}

# benches/builds.sh measures these minutes. A tenth is added, since such machines differ.
case ${1:-} in
    demo) echo "$(compiling '*/vicinal' 25) The demo then runs for less than a minute." ;;
    check) [[ -d $target/python ]] || echo 'The first check installs its tools, which takes about five minutes.' ;;
    test) echo "$(compiling 'debug/build/vicinal/*/out/e2e-*' 73) All tests then run for $(minutes 66)." ;;
    build) printf '%s\n' "$(compiling release/vicinal 50)" ;;
    *) echo 'name demo, check, test or build' >&2; exit 2 ;;
esac
