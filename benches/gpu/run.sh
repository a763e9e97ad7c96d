#!/usr/bin/env bash
# Holds the kernels against the CPU on a machine with a GPU and times them, beside torch,
# cuVS and faiss where Python has them. Needs a built binary and nothing else.
#
#   benches/gpu/run.sh [arguments of `vicinal bench gpu`]
#
# VICINAL is the binary: target/release/vicinal, which `strip` makes a fifth as large. What
# `make gpu-compile` has built ahead in target/kernels is taken where there is no NVRTC; what
# is compiled here is kept there. Exit code 3: there is no GPU.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# The folders of a library that the loader does not know: CUDA's own, and those of Python's
# packages, where torch brings NVRTC along.
folders() {
    local packages='import importlib.util as u; s = u.find_spec("nvidia")
print(*(s.submodule_search_locations if s else []), sep="\n")'
    {
        printf '%s\n' /usr/local/cuda*/ /usr/local/nvidia/
        python3 -c "$packages" 2>/dev/null || true
    } | while read -r folder; do
        find -L "$folder" -name "$1*" -not -path '*/stubs/*' -not -path '*/compat/*' \
            -printf '%h\n' 2>/dev/null || true
    done | awk 'NR == 1'
}

for library in libnvrtc.so libcuda.so.1; do
    if ! ldconfig -p 2>/dev/null | grep -F "$library" >/dev/null; then
        folder=$(folders "$library")
        [[ -z $folder ]] || export LD_LIBRARY_PATH=${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$folder
    fi
done

target=${CARGO_TARGET_DIR:-target}
vicinal=${VICINAL:-$target/release/vicinal}
"$vicinal" bench gpu --kernels "$target/kernels" "$@"
if command -v python3 >/dev/null; then
    python3 benches/gpu/others.py
fi
