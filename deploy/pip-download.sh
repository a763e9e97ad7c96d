#!/usr/bin/env bash
# Downloads wheels into a folder. `make deps` installs Python without pip, which only its environments have.
#
#   deploy/pip-download.sh FOLDER ARGUMENTS OF `pip download`
set -euo pipefail
environment=$(mktemp -d)
trap 'rm -rf "$environment"' EXIT
python3 -m venv "$environment"
"$environment/bin/pip" download --quiet --disable-pip-version-check --only-binary :all: --dest "$1" "${@:2}"
