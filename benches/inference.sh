#!/usr/bin/env bash
# Measures a model that the server runs. Run `make bench-wheel` first, and nothing else meanwhile.
#
#   benches/inference.sh cosine SOURCE           its vectors or scores beside onnxruntime's, for odd texts
#   benches/inference.sh cost SOURCE PREFIX      its CPU time beside onnxruntime's
#   benches/inference.sh waits SOURCE PREFIX     questions at rest and while an import embeds
#   benches/inference.sh quality SOURCE PREFIX LANGUAGE [RERANKER]    words, meaning and their fusions
#   benches/inference.sh absent OLD              start and memory without a model, beside the program OLD
#
# SOURCE is a folder or a name on the Hugging Face hub. PREFIX is as in benches/words.sh.
# WHEEL names another wheel than that of `make bench-wheel`, and VICINAL another server than the wheel's.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
tools=$("$tree/deploy/python-env.sh" python-inference "$tree/benches/models/requirements.txt")
wheels=("${CARGO_TARGET_DIR:-$tree/target}"/release/dist/*.whl)
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "${WHEEL:-${wheels[0]}}"
[[ -z ${VICINAL:-} ]] || export VICINAL_PROGRAM=$VICINAL
"$tools/bin/python" -u "$tree/benches/models/own_model.py" "$@"
