#!/usr/bin/env bash
# Measures the server's CPU time for a search: through our own API, through Milvus' protocol with
# stock pymilvus, and in Milvus 2.3.5 with the same program. It takes about three minutes.
#
#   VICINAL_DATASETS=FOLDER benches/clients/milvus.sh DIR [--rows 50000] [--rounds 9] [--without-milvus]
#
# DIR keeps the Python packages. FOLDER has wordnet384, and VICINAL names the program.
# Everything runs in a network of its own, by `unshare`, so Milvus reaches nobody.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

run_python milvus/door_costs.py "$@"
