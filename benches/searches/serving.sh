#!/usr/bin/env bash
# Measures the searches that applications send, over gRPC with default settings: k of 1, 10 and 100,
# with returned columns, and under filters with a new value in every request. It does so at rest,
# while rows are written, and with growing rows. The part `scattered` has filters that 1 to 25 % of the
# rows pass. The part `account` divides a search's time into that of the index alone, and the rest.
# The part `curves` varies the requested recall, and draws the rate against the recall into DIR/SET/curves.svg.
# Then Qdrant's engine, Milvus, pgvector and Redis get the same searches.
# Prints tables, and draws DIR/SET/peers.svg.
#
#   VICINAL_DATASETS=FOLDER benches/searches/serving.sh DIR [--sets NAME…] [--parts NAME…] [--help]
#
# DIR keeps the Python packages, the sets and the results. All of it takes hours on two cores,
# most of them for the peers' indexes of sift1m. Run nothing else meanwhile.
#
# FOLDER has sift1m, wordnet384 and SciFact. Models come from huggingface.co. VICINAL names the
# program, and OLD another one that is measured in turn with it. PG_BIN names the folder with
# initdb and pg_ctl of a PostgreSQL that has pgvector. Milvus gets a network of its own by `unshare`.
# REDIS names the server of Redis 8, if that is not the `redis-server` on the path.
set -euo pipefail
# shellcheck source=benches/stage.sh
source "$(dirname "${BASH_SOURCE[0]}")/../stage.sh"

run_python serving/measure.py "$@"
