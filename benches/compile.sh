#!/usr/bin/env bash
# Compiles our crates anew in the profile `release`, and prints the CPU seconds of each.
# Dependencies are compiled if they are missing, and not counted.
#
#   benches/compile.sh
set -euo pipefail

# cargo calls this script again in place of the compiler.
if [[ -n ${VICINAL_COMPILE_TIMES:-} ]]; then
    TIMEFORMAT="${CARGO_PKG_NAME:-} %U %S"
    { time "$@" 2>&3; } 3>&2 2>>"$VICINAL_COMPILE_TIMES"
    exit
fi

script=$(realpath "${BASH_SOURCE[0]}")
cd "$(dirname "$script")/.."
times=$(mktemp)
trap 'rm -f "$times"' EXIT
cargo clean --release --workspace
VICINAL_COMPILE_TIMES=$times RUSTC_WORKSPACE_WRAPPER=$script cargo build --release --workspace --locked
printf '| crate | CPU seconds |\n|---|--:|\n'
awk 'NF == 3 { of[$1] += $2 + $3; of["all"] += $2 + $3 }
    END { for (name in of) printf "| %s | %.0f |\n", name, of[name] }' "$times" | sort -k 4 -n -r
