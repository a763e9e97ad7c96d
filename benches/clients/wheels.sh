#!/usr/bin/env bash
# Measures the portable Python wheel against the compiled one. Run `make bench-wheel` first.
# It fails if the portable one loads vectors at less than half the rate.
#
#   benches/clients/wheels.sh [--pairs 9] [--megabytes 200]
#
# DIST names another folder with the wheels, and VICINAL another program than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
dist=${DIST:-${CARGO_TARGET_DIR:-$tree/target}/release/dist}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work/env"
install=("$work/env/bin/pip" install --quiet --disable-pip-version-check --only-binary :all:)
"${install[@]}" "$dist"/portable/vicinal-*.whl
"${install[@]}" --no-deps --target "$work/compiled" "$dist"/vicinal-*.whl
VICINAL_PROGRAM=${VICINAL:-$work/compiled/bin/vicinal} \
    "$work/env/bin/python" "$tree/benches/clients/python/wheel_costs.py" "$work/compiled" "$@"
