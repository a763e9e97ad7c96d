#!/usr/bin/env bash
# Runs VectorDBBench, unchanged, against a server through Milvus' protocol. It loads the 100,000 rows of
# wordnet384 and searches for 100 hits. It takes about three minutes. Run nothing else meanwhile.
#
#   VICINAL_DATASETS=FOLDER benches/clients/vectordbbench.sh [OPTIONS OF VECTORDBBENCH]
#
# VICINAL names the program.
set -euo pipefail
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
# shellcheck source=benches/stage.sh
source "$here/../stage.sh"

set_stage wordnet384.base.f16.npy
tools=$("$tree/deploy/python-env.sh" python-vectordbbench "$here/vectordbbench/requirements.txt")
"$tools/bin/python" -B "$here/vectordbbench/dataset.py" "$datasets" "$scratch/set"
start data
setting
echo

# The harness writes its logs into the working directory.
cd "$scratch"
RESULTS_LOCAL_DIR=$scratch/results "$tools/bin/vectordbbench" milvushnsw --uri "http://$VICINAL_ADDRESS" \
    --m 16 --ef-construction 128 --ef-search 100 --num-concurrency 1,4 --concurrency-duration 15 \
    --case-type PerformanceCustomDataset --custom-case-name wordnet384 --custom-dataset-name wordnet384 \
    --custom-dataset-dir "$scratch/set" --custom-dataset-size 100000 --custom-dataset-dim 384 \
    --custom-dataset-file-count 1 --custom-dataset-metric-type COSINE "$@" >&2

"$tools/bin/python" -B "$here/vectordbbench/result.py" results/Milvus/*.json
stop
