#!/usr/bin/env bash
# Tests imports, the sync and the pages of docs/moving against PostgreSQL, PgBouncer, Chroma, Milvus Lite
# and a mock of Qdrant.
#
#   tests/moving/check.sh PROGRAM [PYTEST ARGUMENTS]
#
# PG_BIN names the programs of a PostgreSQL 18 with pgvector, and PG_BIN_13 those of 13. Else micromamba
# gets them from conda-forge. ROWS sets the size of the interrupted imports, and SEEDS the runs beside an
# application.
set -euo pipefail
VICINAL_PROGRAM=$(realpath -e "${1:?give the program vicinal}")
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
../../deploy/install-deps.sh --pooler
python=$(../../deploy/python-env.sh python-moving "$PWD/requirements.txt")
export VICINAL_PROGRAM PYTHONPYCACHEPREFIX=$python/bytecode
"$python/bin/pytest" --quiet --disable-plugin-autoload -p no:cacheprovider "$@"
