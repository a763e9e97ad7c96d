#!/usr/bin/env bash
# Checks the Python package: its stubs against the module, the tests and examples on both built wheels,
# and the installation by uv.
#
#   clients/python/check.sh WHEEL [PYTEST ARGUMENTS]
#
# WHEEL is the compiled one. The portable one lies in portable/ beside it.
set -euo pipefail
wheel=$(realpath "${1:?give the wheel, which \`make wheel\` builds}")
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
package=$PWD
../../deploy/install-deps.sh --proxy
tools=$(../../deploy/python-env.sh python-tests "$package/requirements.txt")
"$tools/bin/pip" install --quiet --force-reinstall --no-deps "$wheel"
export PYTHONPYCACHEPREFIX=$tools/bytecode MYPY_CACHE_DIR=$tools/mypy HF_HOME=${HF_HOME:-$tools/models}

# Its environment has only the wheel, and borrows the libraries and the server of the other.
portable() {
    local own=$tools/portable sites
    "$tools/bin/python" -m venv --clear --without-pip "$own"
    "$tools/bin/uv" pip install --quiet --no-cache --no-deps --python "$own" "${wheel%/*}"/portable/vicinal-*.whl
    sites=({"$tools","$own"}/lib/python*/site-packages)
    echo "${sites[0]}" >"${sites[1]}/borrowed.pth"
    "$own/bin/python" -P -c 'from vicinal._wheel import IS_PORTABLE; assert IS_PORTABLE'
    unset UPDATE
    VICINAL_PROGRAM=$tools/bin/vicinal suite "$own" "$@"
}

suite() {
    "$1/bin/python" -P -m pytest --quiet -rfEs -p no:cacheprovider "${@:2}"
}

(cd "$tools" && bin/stubtest vicinal._native) &
stubs=$!
portable "$@" >"$tools/portable.log" 2>&1 &
status=0
echo 'the compiled wheel:'
suite "$tools" "$@" || status=1
wait $! || status=1
wait $stubs || status=1
./check-uv.sh "$wheel" || status=1
echo 'the portable wheel:'
cat "$tools/portable.log"
exit $status
