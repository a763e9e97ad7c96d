#!/usr/bin/env bash
# Breaks the network between three real servers, and checks what their clients saw.
#
#   tests/partitions/check.sh PROGRAM [--rounds N] [--seed N]
#
# All of it runs in network namespaces of its own, so the machine's network is not touched.
set -euo pipefail
program=$(realpath -e "${1:?give the program vicinal}")
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
PATH=$PATH:/usr/sbin:/sbin
apart=(unshare --net)
((EUID == 0)) || apart+=(--map-root-user)

skip() {
    printf 'SKIPPED partitions: this machine allows no %s\n' "$1"
    exit 0
}

"${apart[@]}" true 2>/dev/null || skip 'network namespaces'
../../deploy/install-deps.sh --network
"${apart[@]}" nft add table ip probe 2>/dev/null || skip nftables
"${apart[@]}" sh -c 'ip link add probe type bridge && ip link add type veth' 2>/dev/null || skip 'virtual links'
PYTHONDONTWRITEBYTECODE=1 exec "${apart[@]}" python3 partitions.py "$program" "$@"
