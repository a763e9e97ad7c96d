#!/usr/bin/env bash
# Prints the path of an earlier release's program, to measure against it or to upgrade from it.
#
#   benches/baseline.sh [COMMIT]
#
#   VICINAL=$(benches/baseline.sh) benches/operations/overload.sh
#   make upgrade-check OLD="$(benches/baseline.sh)"
#
# COMMIT is by default that of release 0.35.0. The program has that commit's profile
# `release`, and is kept in ~/.cache/vicinal-releases. If it is missing there, it is built from the
# history of this repository, which takes as long as a first `make build`. An interrupted build goes on
# where it stopped.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

asked=${1:-6405cc98}
[[ $asked != -* ]] || { echo 'usage: benches/baseline.sh [COMMIT]' >&2; exit 2; }
commit=$(git rev-parse --quiet --verify "$asked^{commit}") || {
    echo "baseline: this repository has no commit $asked; a shallow clone needs: git fetch --unshallow" >&2
    exit 1
}
home=${XDG_CACHE_HOME:-$HOME/.cache}/vicinal-releases/${commit:0:12}-$(uname -m)
mkdir -p "$home"
exec 9>"$home/lock"
flock --nonblock 9 || { echo "baseline: waiting for another run, which uses $home" >&2; flock 9; }

if [[ ! -x $home/vicinal ]]; then
    echo "baseline: building ${commit:0:8} in $home" >&2
    if [[ ! -d $home/tree ]]; then
        rm -rf "$home/unpacking"
        mkdir "$home/unpacking"
        git archive "$commit" | tar -x -C "$home/unpacking"
        mv "$home/unpacking" "$home/tree"
    fi
    # Its line in `build-seconds` is a build from nothing only if no line stands before it.
    TIMEFORMAT='%R s on the clock, %U s user, %S s system'
    { time env -u CARGO_TARGET_DIR -u MAKEFLAGS make -C "$home/tree" build >&3 2>&3 9>&-; } \
        3>&2 2>>"$home/build-seconds"
    "$home/tree/target/release/vicinal" --version >&2
    mv "$home/tree/target/release/vicinal" "$home/vicinal"
    rm -rf "$home/tree"
fi
echo "$home/vicinal"
