#!/usr/bin/env bash
# Compares searches with all views on against another server, in 15 pairs: with 1 % traced, with
# all traced, and with a collector that hangs. It takes about four minutes. Run `make bench-wheel` first.
#
#   benches/operations/watching.sh [OLD_PROGRAM]
#
# Without a program, the other server has no traces, slow log and doctor. It still keeps windows.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/operations/python/watching.py" "$@"
