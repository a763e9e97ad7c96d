#!/usr/bin/env bash
# The cost of a small search: its instructions by part, and its CPU time beside nghttpd's for the same
# bytes. It takes about two minutes for each program. Run `make wheel` first.
#
#   benches/request.sh PROGRAM...
#
# WHEEL names another wheel than that in dist/.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
for program in valgrind h2load nghttpd; do
    command -v "$program" >/dev/null ||
        { echo "$program is missing: apt-get install valgrind nghttp2-client nghttp2-server" >&2; exit 1; }
done
tools=$("$tree/deploy/python-env.sh" python-bench "$tree/benches/python/requirements.txt")
wheels=("$tree"/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
"$tools/bin/python" "$tree/benches/python/request_costs.py" "$@"
