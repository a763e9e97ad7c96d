#!/usr/bin/env bash
# Measures a model that the server runs. Run `make bench-wheel` first, and nothing else meanwhile.
#
#   benches/text/inference.sh cosine SOURCE           its vectors or scores beside onnxruntime's, for odd texts
#   benches/text/inference.sh cost SOURCE PREFIX      its CPU time beside onnxruntime's
#   benches/text/inference.sh waits SOURCE PREFIX     questions at rest and while an import embeds
#   benches/text/inference.sh quality SOURCE PREFIX LANGUAGE [RERANKER]    words, meaning and their fusions
#   benches/text/inference.sh absent OLD              start and memory without a model, beside the program OLD
#
# SOURCE is a folder or a name on the Hugging Face hub. PREFIX is as in benches/text/words.sh.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another server than the wheel's.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

install_wheel python-inference benches/text/models/requirements.txt
[[ -z ${VICINAL:-} ]] || export VICINAL_PROGRAM=$VICINAL
"$tools/bin/python" -u "$tree/benches/text/models/own_model.py" "$@"
