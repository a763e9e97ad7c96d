#!/usr/bin/env bash
# The cost of a small request: its instructions by part, one client's latency, and its CPU time beside
# nghttpd's for the same bytes. It takes about two minutes for each program. Run `make bench-wheel` first.
#
#   benches/clients/request.sh PROGRAM...
#   benches/clients/request.sh --check PROGRAM
#
# --check only counts instructions, and fails 5 % above benches/clients/budgets.json. Those are for the profile `release`.
# WHEEL names another wheel than that of `make bench-wheel`.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

script=request_costs.py needed=(valgrind h2load nghttpd)
if [[ ${1:-} == --check ]]; then
    script=request_parts.py needed=(valgrind)
    shift
fi
for program in "${needed[@]}"; do
    command -v "$program" >/dev/null ||
        { echo "$program is missing: apt-get install valgrind nghttp2-client nghttp2-server" >&2; exit 1; }
done
install_wheel python-bench benches/requirements.txt
"$tools/bin/python" -B "$tree/benches/clients/python/$script" "$@"
