#!/usr/bin/env bash
# Holds the doctor's predictions against measurements. Each scenario makes a fault, reads the finding,
# follows its advice and measures again. It takes about five minutes. Run `make bench-wheel` first.
#
#   benches/doctor.sh [RULE…]
#   benches/doctor.sh --page FOLDER     plays docs/troubleshooting.md, and draws its pictures there
#
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
script=doctor.py
if [[ ${1:-} == --page ]]; then
    script=troubleshooting.py
    shift
    mkdir -p "${1:?name a folder for the pictures}"
fi
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/python/$script" "$@"
