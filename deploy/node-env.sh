#!/usr/bin/env bash
# Installs the npm packages of a folder as its lock file pins them, and prints the folder of their
# programs, for PATH. They are installed again when that file or Node changes.
# Debian 12 has only Node 18. So without a later one, it installs Node from conda-forge into the
# target folder, and prints that folder too.
#
#   deploy/node-env.sh FOLDER
set -euo pipefail
folder=$(realpath -e "${1:?give a folder with a package-lock.json}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
exec 8<deploy/node-env.sh
flock 8 # several checks share Node and a folder

own=
if ! command -v npm >/dev/null || ! printf 'v26\n%s\n' "$(node --version)" | sort --version-sort --check=quiet; then
    home=$target/node
    if [[ ! -x $home/bin/npm ]]; then
        command -v micromamba >/dev/null || { echo 'install Node 26 or later with npm, or micromamba' >&2; exit 1; }
        micromamba create --yes --quiet --prefix "$home" --override-channels --channel conda-forge 'nodejs=26' >&2
    fi
    own=:$home/bin
    PATH=$home/bin:$PATH
fi

cd "$folder"
stamp="$(node --version) $(sha256sum <package-lock.json)"
if [[ ! -f node_modules/stamp || $(<node_modules/stamp) != "$stamp" ]]; then
    echo "installing the npm packages of $1" >&2
    # Backups and the rules of tests/tidy leave out a folder with CACHEDIR.TAG. `npm ci` would remove
    # that file, so the folder is made aside while those rules may be running.
    aside=$target/node-packages
    rm -rf "$aside"
    mkdir -p "$aside"
    cp package.json package-lock.json "$aside"
    (cd "$aside" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2)
    echo 'Signature: 8a477f597d28d172789f06886806bc55' >"$aside/node_modules/CACHEDIR.TAG"
    echo "$stamp" >"$aside/node_modules/stamp"
    [[ ! -d node_modules ]] || mv node_modules "$aside/before"
    mv "$aside/node_modules" .
    rm -rf "$aside"
fi
echo "$PWD/node_modules/.bin$own"
