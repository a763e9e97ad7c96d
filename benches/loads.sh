#!/usr/bin/env bash
# Compares two releases in their imports of files and loads from Python, in 15 pairs. Each wheel
# brings its own server. It makes its own rows, and takes about five minutes.
#
#   benches/loads.sh OLD_WHEEL NEW_WHEEL
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-tests "$tree/clients/python/requirements.txt")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
"$tools/bin/pip" install --quiet --no-deps --target "$scratch/old" "${1:?give two wheels}"
"$tools/bin/pip" install --quiet --no-deps --target "$scratch/new" "${2:?give two wheels}"
PYTHONPATH=$tree/benches "$tools/bin/python" "$tree/benches/python/load_costs.py" "$scratch"
