#!/usr/bin/env bash
# Compares searches with 768 floats over HTTP and over gRPC, in 15 rounds. It takes about three
# minutes and needs h2load. Run `make bench-wheel` first.
#
#   benches/clients/http.sh BASE.npy QUERIES.npy
#
# Vectors of fewer dimensions are turned into 768, with the same distances.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

command -v h2load >/dev/null || { echo 'h2load is missing: apt-get install nghttp2-client' >&2; exit 1; }
install_wheel python-bench benches/requirements.txt
"$tools/bin/python" "$tree/benches/clients/python/http_rates.py" "${VICINAL:-$tools/bin/vicinal}" "$@"
