#!/usr/bin/env bash
# Compiles every kernel for the compute capabilities named, without a GPU, by the NVRTC
# of a pinned wheel from PyPI and the code that compiles them at run time. Then once more
# ahead, as PTX for machines without NVRTC, into the folder `kernels` of the build outputs.
# `make gpu-compile` builds that code first.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

target=${CARGO_TARGET_DIR:-target}

# The folder of a wheel's libnvrtc; fails where it cannot be had.
nvrtc() {
    local package=$1 version=$2 folder=$target/nvrtc-$2
    if [[ ! -e $folder/ready ]]; then
        rm -rf "$folder"
        mkdir -p "$folder"
        if ! deploy/pip-download.sh "$folder" --no-deps "$package==$version"; then
            echo "libnvrtc $version cannot be had from PyPI here: kernels are not compiled" >&2
            return 1
        fi
        python3 -m zipfile -e "$folder"/*.whl "$folder"
        rm "$folder"/*.whl
        touch "$folder/ready"
    fi
    dirname "$(find "$folder" -name 'libnvrtc.so.*' -print -quit)"
}

library=$(nvrtc nvidia-cuda-nvrtc 13.5.37) || exit 0
# A driver takes PTX of its own age and older: that of the first CUDA 12 all since 525.
first=$(nvrtc nvidia-cuda-nvrtc-cu12 12.0.140) || exit 0

# All that the result hangs on. What was compiled already is not compiled again.
sources=$({ echo "$*"; cat Cargo.lock; find kernels crates/gpu -type f | sort | xargs cat; } | sha256sum)
done=$target/kernels/compiled-${sources:0:16}
if [[ -e $done ]]; then
    echo "the kernels have not changed since they were compiled for $*"
    exit
fi
LD_LIBRARY_PATH=$first "$target/debug/examples/compile" ahead "$target/kernels" 80 &
LD_LIBRARY_PATH=$library "$target/debug/examples/compile" "$@"
wait "$!"
rm -f "$target"/kernels/compiled-*
touch "$done"
