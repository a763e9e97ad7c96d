#!/usr/bin/env bash
# Runs programs for Milvus against Vicinal: pymilvus 3.0 and 2.6, LangChain, LlamaIndex, the Node SDK
# and LangChain.js.
#
#   tests/milvus/check.sh PROGRAM [PYTEST ARGUMENTS]
#
# UPDATE=1 also records the quick starts, which the tests of the crate `milvus` replay.
set -euo pipefail
VICINAL_PROGRAM=$(realpath -e "${1:?give the program vicinal}")
export VICINAL_PROGRAM
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
command -v curl >/dev/null || ../../deploy/install-deps.sh --browser
# LlamaIndex needs pymilvus below 3. Both lists leave out milvus-lite, which is a whole server.
new=$(../../deploy/python-env.sh python-milvus-3.0 "$PWD/requirements-3.0.txt" --no-deps)
old=$(../../deploy/python-env.sh python-milvus-2.6 "$PWD/requirements-2.6.txt" --no-deps)
# LangChain.js names a browser and several clouds as its peers. Its class for Milvus needs none.
PATH=$(npm_config_legacy_peer_deps=true ../../deploy/node-env.sh node):$PATH
export PYTHONPYCACHEPREFIX=$new/bytecode

tsc --project node
# The clients mostly sleep between two looks at an index, so both run at once.
options=(--quiet -p no:cacheprovider --ignore node "$@")
"$old/bin/pytest" "${options[@]}" --ignore=test_{langchain,meanings,newest}.py >"$old/log" &
status=0
"$new/bin/pytest" "${options[@]}" --ignore=test_{llama_index,node,rest}.py || status=$?
wait $! || status=$?
cat "$old/log"
exit $status
