#!/usr/bin/env bash
# Measures how long writes and strong reads stand still when a leader fails, or shards split.
# It runs the tests of crates/vicinal/tests/e2e/cluster.rs one at a time. They also check that nothing
# acknowledged is lost and that all replicas are equal. Takes about ten minutes; run nothing
# else meanwhile. The tests' output goes to stderr, a Markdown table to stdout.
#
#   benches/cluster/cluster.sh
#
# ROWS (default 200000) is the size of the collection that grows from one shard on three nodes to six on five.
# KILLS (default 100) is the number of leaders that are killed among three nodes, and again among
# five. HANGS (default 20) is the number of leaders whose disks hang. The tests with disks mount
# file systems of their own. Without the right to do so they say that they were skipped.
# VICINAL names the program of the nodes. The clients are the tests, as `make test` builds them.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

need_vicinal
BINARY=$(realpath "$vicinal")
export BINARY

echo '| fault | times | longest gap of | least, ms | median | 90 % | 99 % | most |'
echo '|---|--:|---|--:|--:|--:|--:|--:|'
CLUSTER_ROWS=${ROWS:-200000} CLUSTER_KILLS=${KILLS:-100} CLUSTER_HANGS=${HANGS:-20} \
    make --no-print-directory -C "$tree" t CRATE=vicinal TEST='cluster:: --test-threads 1 --nocapture' |
    tee >(cat >&2) | grep -oE '\| (leader|growth).*'
