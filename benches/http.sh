#!/usr/bin/env bash
# Compares searches with 768 floats over HTTP and over gRPC, in 15 rounds. It takes about three
# minutes and needs h2load. Run `make bench-wheel` first.
#
#   benches/http.sh BASE.npy QUERIES.npy
#
# Vectors of fewer dimensions are turned into 768, with the same distances.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another program than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
command -v h2load >/dev/null || { echo 'h2load is missing: apt-get install nghttp2-client' >&2; exit 1; }
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
"$tools/bin/python" "$tree/benches/python/http_rates.py" "${VICINAL:-$tools/bin/vicinal}" "$@"
