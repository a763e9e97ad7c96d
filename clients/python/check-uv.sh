#!/usr/bin/env bash
# Installs both packages with uv into empty environments, and searches with each.
#
#   clients/python/check-uv.sh WHEEL
#
# WHEEL is the compiled one. The portable package comes from the source, for which uv takes the
# dependencies from the declaration and not from the wheel that it builds.
set -euo pipefail
wheel=$(realpath "${1:?give the wheel, which \`make wheel\` builds}")
cd "$(dirname "${BASH_SOURCE[0]}")"
tools=$(../../deploy/python-env.sh python-tests "$PWD/requirements.txt")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export UV_CACHE_DIR=$work/cache PYTHONPYCACHEPREFIX=$work/bytecode VICINAL_PROGRAM=$work/compiled/bin/vicinal

# try KIND PACKAGE
try() {
    "$tools/bin/python" -m venv --without-pip "$work/$1"
    "$tools/bin/uv" pip install --quiet --python "$work/$1" --constraints requirements.txt \
        --build-constraints packaging-requirements.txt \
        --build-constraints ../../deploy/packaging-requirements.txt "$2"
    "$work/$1/bin/python" -P - "$1" <<'PYTHON'
import sys
import vicinal
from vicinal._build import IS_PORTABLE

assert IS_PORTABLE == (sys.argv[1] == "portable")
with vicinal.local(settings={"search.profile_machine": False}) as db:
    points = db.create("points", {"vector": [[1.0, 0.0], [0.0, 1.0]]}, metric="l2")
    assert points.search([0.1, 0.9], k=1).ids.tolist() == [1]
PYTHON
    "$tools/bin/uv" pip check --quiet --python "$work/$1"
    echo "uv installs the $1 package"
}

try compiled "$wheel"
VICINAL_PORTABLE=1 try portable "$PWD"
