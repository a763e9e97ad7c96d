#!/usr/bin/env bash
# Runs the tests that need a real S3 server, against SeaweedFS on loopback.
#
#     tests/s3.sh             builds and runs them
#     tests/s3.sh PROGRAM...  runs those of test programs that are built
#
# It takes `weed` from WEED or the PATH. Else it installs SeaweedFS from conda-forge into the
# target folder, with micromamba. S3_PORT is the first of eight free ports.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=4.18
home=${CARGO_TARGET_DIR:-target}/seaweedfs
port=${S3_PORT:-27001}
ready_s=90

fail() {
    printf 'tests/s3.sh: %s\n' "$1" >&2
    exit 1
}

weed=${WEED:-$(command -v weed || echo "$home/bin/weed")}
if [[ ! -x $weed ]]; then
    [[ -z ${WEED:-} ]] || fail "WEED names $WEED, which is no program"
    command -v micromamba >/dev/null ||
        fail "SeaweedFS $version is missing: install micromamba, or name its program in WEED"
    micromamba create --yes --quiet --prefix "$(realpath -m "$home")" \
        --override-channels --channel conda-forge "seaweedfs=$version"
fi

# Nothing may reach an account or a proxy of the user's.
unset "${!AWS_@}" http_proxy HTTP_PROXY https_proxy HTTPS_PROXY all_proxy ALL_PROXY
endpoint=http://127.0.0.1:$((port + 6))
for offset in {0..7}; do
    if (exec 3<>"/dev/tcp/127.0.0.1/$((port + offset))") 2>/dev/null; then
        fail "port $((port + offset)) is taken: name the first of eight free ones in S3_PORT"
    fi
done

folder=$(mktemp -d)
mkdir "$folder/data"
AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=testtest "$weed" server -dir="$folder/data" \
    -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
    -master.port="$port" -master.port.grpc=$((port + 1)) \
    -volume.port=$((port + 2)) -volume.port.grpc=$((port + 3)) \
    -filer.port=$((port + 4)) -filer.port.grpc=$((port + 5)) \
    -s3 -s3.port=$((port + 6)) -s3.port.grpc=$((port + 7)) -s3.port.iceberg=0 \
    -master.volumeSizeLimitMB=256 -volume.max=64 >"$folder/log" 2>&1 &
server=$! began=$SECONDS
# It takes half a minute to end after SIGTERM.
trap '{ kill -KILL "$server" && wait "$server"; } 2>/dev/null || true; rm -rf "$folder"' EXIT

put() {
    curl --silent --fail --max-time 10 --output /dev/null --request PUT \
        --aws-sigv4 aws:amz:us-east-1:s3 --user test:testtest "$@"
}
until put "$endpoint/test"; do
    if ((SECONDS - began > ready_s)) || ! kill -0 "$server" 2>/dev/null; then
        tail -n 20 "$folder/log" >&2
        fail "SeaweedFS has not started"
    fi
    sleep 0.5
done

export VICINAL_TEST_S3=$endpoint
if (($# == 0)); then
    cargo test --locked --workspace --no-fail-fast --test store --test e2e -- real_s3
fi
for program; do
    "$program" real_s3
done
