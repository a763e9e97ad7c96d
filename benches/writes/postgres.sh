#!/usr/bin/env bash
# Measures the first copy of a table of Postgres, and a sync under changes, kills and migrations. Run
# nothing else meanwhile.
#
#   benches/writes/postgres.sh [copy] [log] [migration] [pooler] [outage] [lag]
#   BEFORE=PROGRAM benches/writes/postgres.sh pairs
#
# ROWS, RATE, KILLS and PAIRS change the load. `pairs` times the first copy beside that of another build.
# Postgres comes as for tests/moving/check.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=benches/stage.sh
source benches/stage.sh
need_vicinal
(($#)) || set -- copy log migration pooler outage lag
deploy/install-deps.sh --pooler
python=$(deploy/python-env.sh python-moving tests/moving/requirements.txt)
printf '%s, %s rows\n\n| measured | value |\n|---|---|\n' "$(setting)" "${ROWS:=1000000}"
ROWS=$ROWS VICINAL_PROGRAM=$(realpath "$vicinal") PYTHONPATH=tests/moving "$python/bin/python" -B benches/writes/postgres.py "$@"
