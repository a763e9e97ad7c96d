#!/usr/bin/env bash
# Time and memory of imports from Parquet, CSV and JSON Lines, and the speed of the reader alone.
# It makes its own rows: an id, a title and 32 dimensions. The Python needs numpy and pyarrow.
#
#   ROWS=1000000   the larger size; the smaller one is a tenth of it
#   PYTHON=python3
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/stage.sh"

VICINAL_DATASETS=none set_stage nothing
start data
printf '%s\n\n' "$(setting)"
"${PYTHON:-python3}" "$here/import_files.py" "$vicinal" "$scratch" "${ROWS:-1000000}"
stop
