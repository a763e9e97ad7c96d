#!/usr/bin/env bash
# Draws the answers that come in time against the offered load, for cheap searches, costly ones and
# writes. A control group gives the server a part of a core, so that the other cores can offer ten
# times what it answers. It needs root or systemd, and makes its own data.
#
#   benches/operations/overload.sh [--kinds cheap,costly,writes] [--connections 64,5000] [--deadlines 0.2,1]
#                       [--loads 0.7,2,10] [--seconds 10] [--cores 0.2] [--nodes 1] [--plot FILE.svg]
#
# VICINAL names another server than target/release/vicinal, and CLIENT another program for the load.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/../stage.sh"
# shellcheck source=benches/nodes.sh
source "$here/../nodes.sh"

set_empty_stage
printf '%s, %s\n\n' "$(setting)" "$(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1)"
PYTHONPATH=$tree/benches/writes/scale python3 -B "$here/overload/overload.py" "$vicinal" "${CLIENT:-$vicinal}" "$scratch" "$@"
