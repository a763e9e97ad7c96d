#!/usr/bin/env bash
# Checks the style and the types of all Python. It needs nothing compiled.
#
#   tests/lint-python.sh
#
# Code that uses libraries is checked in the environment of its tests, which the first run installs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
tree=$PWD
status=0

# within FOLDER ENVIRONMENT COMMAND...: runs a program of an environment, which also keeps its caches.
# If that fails, its output is printed in one piece and with paths from the root, and the checks go on.
within() {
    local said
    if said=$(cd "$1" && PYTHONPYCACHEPREFIX=$2/bytecode MYPY_CACHE_DIR=$2/mypy "$2/bin/$3" "${@:4}" 2>&1); then
        printf '%s passes in %s\n' "$3" "$1"
    else
        printf 'FAILED %s in %s\n%s\n' "$3" "$1" "${said//"$tree/"/}"
        status=1
    fi
}

plain() {
    local tools all files
    tools=$(deploy/python-env.sh python tests/lint-requirements.txt)
    mapfile -t all < <(find . -name target -prune -o -name node_modules -prune -o -name '*.py' -print)
    mapfile -t files < <(printf '%s\n' "${all[@]}" |
        grep -Ev '^./(clients/python|benches/[a-z]+/python|benches/writes/postgres|tests/http|tests/milvus|tests/moving)[/.]')
    within . "$tools" ruff check --cache-dir "$tools/ruff" "${all[@]}"
    within . "$tools" mypy --strict --ignore-missing-imports "${files[@]}"
}

client() {
    local tools
    tools=$(deploy/python-env.sh python-tests "$tree/clients/python/requirements.txt")
    within clients/python "$tools" mypy --show-absolute-path
    PYRIGHT_PYTHON_IGNORE_WARNINGS=1 within clients/python "$tools" pyright --pythonpath "$tools/bin/python"
}

tests_with_libraries() {
    local tools
    tools=$(deploy/python-env.sh python-http "$tree/tests/http/requirements.txt")
    within tests/http "$tools" mypy --strict --show-absolute-path "$tree"/tests/http/*.py
    tools=$(deploy/python-env.sh python-milvus-3.0 "$tree/tests/milvus/requirements-3.0.txt" --no-deps)
    within tests/milvus "$tools" mypy --strict --show-absolute-path "$tree"/tests/milvus/*.py
    tools=$(deploy/python-env.sh python-moving "$tree/tests/moving/requirements.txt")
    within tests/moving "$tools" mypy --strict --show-absolute-path "$tree"/tests/moving/*.py "$tree/benches/writes/postgres.py"
}

plain
(client; exit "$status") &
trap 'wait' EXIT
tests_with_libraries
wait $! || status=1
exit "$status"
