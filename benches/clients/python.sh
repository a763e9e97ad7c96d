#!/usr/bin/env bash
# Measures the Python client against the Rust one, qdrant-client and pymilvus. Run `make bench-wheel` first.
#
#   benches/clients/python.sh [--rows 1000000] [--seconds 1]
#
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-bench benches/requirements.txt
VICINAL_PROGRAM=${VICINAL:-$tools/bin/vicinal} "$tools/bin/python" "$tree/benches/clients/python/client_costs.py" "$@"
