#!/usr/bin/env bash
# Runs a server against a stand-in for the CUDA driver, with a real NVRTC from PyPI.
#
#   tests/cuda/check.sh VICINAL [-k PART_OF_A_NAME]
set -euo pipefail
program=$(realpath -e "${1:?usage: tests/cuda/check.sh VICINAL, the built binary}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

if [[ $(uname -m) != x86_64 ]]; then
    echo "SKIPPED the CUDA path: NVRTC 12.0 is to be had only for x86_64"
    exit
fi
python=$(deploy/python-env.sh python-cuda tests/cuda/requirements.txt)
built=$(realpath -m "${CARGO_TARGET_DIR:-target}/cuda")

sources=$(cat kernels/*.{cu,cuh,h,cpp} tests/cuda/*.{h,cpp,sh} | sha256sum)
if [[ ! -f $built/stamp || $(<"$built/stamp") != "$sources" ]]; then
    mkdir -p "$built/driver"
    "${CXX:-g++}" -std=c++17 -O2 -Wall -Wextra -Werror -Wno-unknown-pragmas -fPIC -shared \
        -o "$built/driver/libcuda.so.1" tests/cuda/libcuda.cpp kernels/host.cpp
    echo "$sources" >"$built/stamp"
fi
# The names without a version are tried first, and must not lead to a CUDA that is installed.
nvrtc=$(dirname "$(find "$python" -name 'libnvrtc.so.*' -print -quit)")
ln -sf libcuda.so.1 "$built/driver/libcuda.so"
ln -sf libnvrtc.so.12 "$nvrtc/libnvrtc.so"

PROGRAM=$program DRIVER=$built/driver NVRTC=$nvrtc PYTHONPATH=proto PYTHONDONTWRITEBYTECODE=1 \
    "$python/bin/python" tests/cuda/cases.py -v "${@:2}"
