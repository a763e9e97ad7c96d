#!/usr/bin/env bash
# Runs a command beside an empty server, whose ports are in VICINAL_ADDRESS (gRPC) and HTTP_ADDRESS.
#
#   tests/with-server.sh PROGRAM COMMAND...
set -euo pipefail
work=$(mktemp -d)
: >"$work/log"
VICINAL_SERVER__ADDRESS=127.0.0.1:0 VICINAL_HTTP__ADDRESS=127.0.0.1:0 VICINAL_STORAGE__DIRECTORY=$work/data \
    "${1:?give the program vicinal}" serve 2>>"$work/log" &
server=$!
trap 'kill "$server" 2>/dev/null && wait "$server"; rm -rf "$work"' EXIT

serves=' serves ([^ ]+) \(gRPC\) and ([^ ]+) \(HTTP\)'
until [[ $(<"$work/log") =~ $serves ]]; do
    kill -0 "$server" 2>/dev/null || { cat "$work/log" >&2; exit 1; }
    sleep 0.1
done
VICINAL_ADDRESS=${BASH_REMATCH[1]} HTTP_ADDRESS=${BASH_REMATCH[2]} "${@:2}"
