#!/usr/bin/env bash
# Tests the HTTP port with other people's clients: curl, schemathesis, Connect, those of MCP,
# and one that openapi-typescript makes.
#
#   tests/http/check.sh PROGRAM [PYTEST ARGUMENTS]
#
# SCHEMA_SECONDS=600 lets schemathesis search for that long, with a new seed.
set -euo pipefail
VICINAL_PROGRAM=$(realpath -e "${1:?give the program vicinal}")
export VICINAL_PROGRAM
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
command -v curl >/dev/null || ../../deploy/install-deps.sh --browser
tools=$(../../deploy/python-env.sh python-http "$PWD/requirements.txt")
# The compiler and the linter are those of the TypeScript client.
PATH=$(../../deploy/node-env.sh ../../clients/typescript):$(../../deploy/node-env.sh .):$PATH
export PYTHONPYCACHEPREFIX=$tools/bytecode

for folder in generated build; do
    mkdir -p $folder
    cp node_modules/CACHEDIR.TAG $folder
done
buf generate ../../proto --path ../../proto/vicinal --template \
    '{"version": "v2", "plugins": [{"local": "protoc-gen-es", "out": "generated", "opt": "target=ts,import_extension=js"}]}'
openapi-typescript ../../proto/openapi.json --output generated/openapi.ts
tsc
biome ci --error-on-warnings --colors=off --config-path ../../clients/typescript ./*.ts
"$tools/bin/pytest" --quiet -p no:cacheprovider "$@"
