#!/usr/bin/env bash
# Runs the contract of stores against Azurite on loopback. It needs Node.js, and installs Azurite
# from npm into the target folder. CI does not run it.
#
#     tests/clouds.sh [PROGRAM]   PROGRAM: the tests of the crate `store`, if they are built
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

home=${AZURITE_HOME:-${CARGO_TARGET_DIR:-target}/azurite}
port=${AZURITE_PORT:-27011}
[[ -d $home/node_modules/azurite ]] || npm install --prefix "$home" --loglevel=error azurite@3

# Nothing may reach an account or a proxy of the user's.
unset "${!AZURE_@}" http_proxy HTTP_PROXY https_proxy HTTPS_PROXY all_proxy ALL_PROXY
key=$(printf testtest | base64) endpoint=http://127.0.0.1:$port/test
AZURITE_ACCOUNTS=test:$key "$home/node_modules/.bin/azurite-blob" --blobHost 127.0.0.1 --blobPort "$port" \
    --inMemoryPersistence --disableTelemetry --skipApiVersionCheck --silent >/dev/null &
server=$!
trap 'kill "$server"' EXIT

date=$(LC_ALL=C date -u '+%a, %d %b %Y %T GMT') version=2021-08-06
signature=$(printf 'PUT\n\n\n\n\n\n\n\n\n\n\n\nx-ms-date:%s\nx-ms-version:%s\n/test/test/packs\nrestype:container' "$date" "$version" |
    openssl dgst -sha256 -hmac testtest -binary | base64)
curl --silent --show-error --fail --retry 30 --retry-delay 1 --retry-connrefused --request PUT \
    --header "x-ms-date: $date" --header "x-ms-version: $version" \
    --header "authorization: SharedKey test:$signature" "$endpoint/packs?restype=container"

export VICINAL_TEST_CLOUD="az://packs/contract AZURE_STORAGE_ACCOUNT_NAME=test AZURE_STORAGE_ACCOUNT_KEY=$key
    AZURE_STORAGE_ENDPOINT=$endpoint AZURE_ALLOW_HTTP=true"
if (($# == 0)); then
    cargo test --locked --workspace --test store -- emulated_clouds
else
    "$1" emulated_clouds
fi
