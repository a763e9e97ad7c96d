#!/usr/bin/env bash
# Measures tenants: a million rows of sift1m belong to 100,000 tenants, whose sizes follow Zipf's law.
# For tenants of several sizes, it prints the server's CPU time per search and the recall, beside a
# collection of that tenant's rows alone. Then it prints the memory of an idle tenant, against the
# same rows without a shard key. Takes about five minutes on two cores. Run nothing else meanwhile.
#
#   VICINAL_DATASETS=FOLDER benches/searches/tenants.sh DIR
#
# FOLDER has sift1m. DIR keeps the Python packages. ROWS and TENANTS set other numbers, SIZES the
# rows of the measured tenants ("1 10 100"), and ROUND_S the seconds of a round. PARTS may be
# "searches" or "memory". VICINAL names the program.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

run_python tenants/tenant_costs.py "$@"
