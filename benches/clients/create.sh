#!/usr/bin/env bash
# Measures Python's `create` with data against declaring and inserting. Run `make bench-wheel` first.
#
#   benches/clients/create.sh [--rows 100000] [--pairs 15]
#
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/clients/python/create_costs.py" "$@"
