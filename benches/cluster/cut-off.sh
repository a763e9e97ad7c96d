#!/usr/bin/env bash
# Measures how long writes wait when the catalogue's leader is cut off in a split. It takes about
# five minutes, and fails if a write waits more than 5 s.
#
#   benches/cluster/cut-off.sh PROGRAM [--tries 40] [--seed 1]
#
# All of it runs in network namespaces of its own, so the machine's network is not touched.
set -euo pipefail
program=$(realpath -e "${1:?give the program vicinal}")
shift
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
PATH=$PATH:/usr/sbin:/sbin
apart=(unshare --net)
((EUID == 0)) || apart+=(--map-root-user)
deploy/install-deps.sh --network
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=tests/partitions VICINAL_CLUSTER__ELECTION_MS=1000
exec "${apart[@]}" python3 benches/cluster/cut_off.py "$program" "$@"
