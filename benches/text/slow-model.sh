#!/usr/bin/env bash
# Offers searches by text at fixed times, for 20 s at each rate. Every text is new, and the model
# takes 250 ms for a call. Run `make build` first. VICINAL names another program.
#
#   benches/text/slow-model.sh [RATE...]   by default 400 a second
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
python3 "$tree/benches/text/models/slow_model.py" "${VICINAL:-${CARGO_TARGET_DIR:-$tree/target}/release/vicinal}" "$@"
