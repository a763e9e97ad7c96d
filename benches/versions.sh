#!/usr/bin/env bash
# Compares the cost of a request in two servers: CPU time in 15 pairs, and instructions. It takes
# about three minutes and needs valgrind. Run `make bench-wheel` first.
#
#   benches/versions.sh OLD_PROGRAM NEW_PROGRAM
#
# WHEEL names another wheel than that of `make bench-wheel`.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
command -v valgrind >/dev/null || { echo 'valgrind is missing: apt-get install valgrind' >&2; exit 1; }
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
"$tools/bin/python" "$tree/benches/python/version_costs.py" "$@"
