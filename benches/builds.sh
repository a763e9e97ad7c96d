#!/usr/bin/env bash
# Times commands of the Makefile from nothing, one after the other, in a fresh copy of a commit.
#
#   benches/builds.sh COMMIT TARGET...
#
#   benches/builds.sh HEAD demo test-build test     # `test` then only runs the tests
#   benches/builds.sh HEAD build
#
# Packages are downloaded first, and that is not counted. SCRATCH is the place of the copy.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
(($# >= 2)) || { echo 'give a commit and targets: benches/builds.sh HEAD demo test' >&2; exit 2; }
git rev-parse --quiet --verify "$1^{commit}" >/dev/null || { echo "builds: this repository has no commit $1" >&2; exit 2; }
makefile=$(git show "$1:Makefile")
for target in "${@:2}"; do
    [[ $makefile == *$'\n'"$target:"* ]] || { echo "builds: the Makefile of $1 has no target $target" >&2; exit 2; }
done

scratch=$(mktemp -d "${SCRATCH:-${TMPDIR:-/var/tmp}}/vicinal-builds.XXXXXXXX")
trap 'rm -rf "$scratch"' EXIT
mkdir "$scratch/tree"
git archive "$1" | tar -x -C "$scratch/tree"
printf '%s, %s cores, %s\n\n' "$(git rev-parse --short "$1")" "$(nproc)" \
    "$(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1)"
cd "$scratch/tree"
unset CARGO_TARGET_DIR
{ make deps && cargo fetch --locked; } >&2

printf '| command | seconds | seconds of CPU time |\n|---|--:|--:|\n'
TIMEFORMAT='%R %U %S'
failures=0
for target in "${@:2}"; do
    # One failed test is no reason to lose the time of all, so the row is printed with a remark.
    remark=
    { time make "$target" >&3 2>&3; } 3>&2 2>"$scratch/time" || { remark=', which failed'; failures=$((failures + 1)); }
    awk -v command="\`make $target\`$remark" '{ printf "| %s | %.0f | %.0f |\n", command, $1, $2 + $3 }' "$scratch/time"
done
((failures == 0))
