#!/usr/bin/env bash
# Installs the npm packages of a folder as its lock file pins them, and prints the folder of their
# programs. They are installed again when that file or Node changes.
#
#   deploy/node-env.sh FOLDER
set -euo pipefail
cd "${1:?give a folder with a package-lock.json}"
command -v npm >/dev/null || { echo 'install Node 20 or later, with npm' >&2; exit 1; }
exec 8<package-lock.json
flock 8 # several checks share a folder

stamp="$(node --version) $(sha256sum <package-lock.json)"
if [[ ! -f node_modules/stamp || $(<node_modules/stamp) != "$stamp" ]]; then
    echo "installing the npm packages of $1" >&2
    npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2
    # Backups and the rules of tests/tidy leave out a folder with this file.
    echo 'Signature: 8a477f597d28d172789f06886806bc55' >node_modules/CACHEDIR.TAG
    echo "$stamp" >node_modules/stamp
fi
echo "$PWD/node_modules/.bin"
