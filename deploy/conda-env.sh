#!/usr/bin/env bash
# Prints the folder of some programs from conda-forge. They lie in cargo's target directory, and are
# installed with micromamba when the list changes. An installation that was cut off begins anew.
#
#   deploy/conda-env.sh NAME PACKAGE=VERSION...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
home=$(realpath -m "${CARGO_TARGET_DIR:-target}/$1")

if [[ ! -f $home/stamp || $(<"$home/stamp") != "$*" ]]; then
    command -v micromamba >/dev/null || { echo "install micromamba, which is needed to get ${*:2}" >&2; exit 1; }
    rm -rf "$home"
    micromamba create --yes --quiet --prefix "$home" --override-channels --channel conda-forge "${@:2}" >&2
    echo "$*" >"$home/stamp"
fi
echo "$home/bin"
