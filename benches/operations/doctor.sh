#!/usr/bin/env bash
# Holds the doctor's predictions against measurements. Each scenario makes a fault, reads the finding,
# follows its advice and measures again. It takes about five minutes. Run `make bench-wheel` first.
#
#   benches/operations/doctor.sh [RULE…]
#   benches/operations/doctor.sh --page FOLDER     plays docs/troubleshooting.md, and draws its pictures there
#
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
script=doctor.py
if [[ ${1:-} == --page ]]; then
    script=troubleshooting.py
    shift
    mkdir -p "${1:?name a folder for the pictures}"
fi
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/operations/python/$script" "$@"
