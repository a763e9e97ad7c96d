#!/usr/bin/env bash
# Checks the TypeScript client: wire types, types, lints, and its tarball against real servers, in
# Node and in Chromium. It installs Chromium and the npm packages if they are missing.
#
#   clients/typescript/check.sh PROGRAM [OPTIONS OF node --test]
#
# UPDATE=1 makes the wire types again from proto/openapi.json.
set -euo pipefail
VICINAL_PROGRAM=$(realpath -e "${1:?give the program vicinal}")
export VICINAL_PROGRAM
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
../../deploy/install-deps.sh --browser
PATH=$(../../deploy/node-env.sh .):$PATH

biome ci --error-on-warnings --colors=off
# The tests run in a project of their own, which has installed the tarball.
mkdir -p build
cp node_modules/CACHEDIR.TAG build
find build -mindepth 1 ! -name CACHEDIR.TAG -delete
echo '{"private": true, "type": "module"}' >build/package.json
npm pack --loglevel=error --pack-destination build
(cd build && npm install --offline --no-audit --no-fund --loglevel=error ./vicinal-*.tgz)
tsc --project tsconfig.test.json
node --test --test-reporter=spec --test-concurrency=2 "$@" build/test/*.test.js
