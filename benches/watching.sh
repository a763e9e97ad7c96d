#!/usr/bin/env bash
# Compares searches with all views on against another server, in 15 pairs: with 1 % traced, with
# all traced, and with a collector that hangs. It takes about four minutes. Run `make bench-wheel` first.
#
#   benches/watching.sh [OLD_PROGRAM]
#
# Without a program, the other server has no traces, slow log and doctor. It still keeps windows.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/python/watching.py" "$@"
