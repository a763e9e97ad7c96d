#!/usr/bin/env bash
# Checks the Python package: its types and stubs, then the tests and examples on a built wheel.
#
#   clients/python/check.sh WHEEL [PYTEST ARGUMENTS]
set -euo pipefail
wheel=$(realpath "${1:?give the wheel, which \`make wheel\` builds}")
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
package=$PWD
tools=$(../../deploy/python-env.sh python-tests "$package/requirements.txt")
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "$wheel"
export PYTHONPYCACHEPREFIX=$tools/bytecode MYPY_CACHE_DIR=$tools/mypy HF_HOME=${HF_HOME:-$tools/models}

types() {
    PYRIGHT_PYTHON_IGNORE_WARNINGS=1 "$tools/bin/pyright" --pythonpath "$tools/bin/python"
    "$tools/bin/mypy"
    cd "$tools"
    bin/stubtest vicinal._native
}

types &
status=0
"$tools/bin/pytest" --quiet -p no:cacheprovider "$@" || status=1
wait $! || status=1
exit $status
