#!/usr/bin/env bash
# Installs what building Vicinal needs beside Rust, on Debian 12, Ubuntu 22.04 and
# later. Does nothing, quickly, when everything is there. Run by `make deps`.
# On macOS it only looks for the compilers. The bash there is 3.2.
#
#   deploy/install-deps.sh [--faiss | --arm | --browser | --network | --pooler | --proxy | --roots]
#
# --faiss: also what the feature `faiss` needs, on Debian 12, Ubuntu 24.04 and later.
# --arm: also a cross compiler and an emulator, for the checks of ARM.
# --browser: only Chromium and curl, which the tests of the HTTP port use.
# --network: only ip and nft, which the tests of partitions use.
# --pooler: only PgBouncer, which the tests of Postgres use.
# --proxy: only nginx, which the tests of the Python client use.
# --roots: only debootstrap, which the checks of the packages use.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# What each is for: a C compiler and linker (zstd, the final link), a C++ compiler (the
# tests of kernels/), make (this tree's commands), pkg-config (finds hwloc), hwloc and
# libudev (which cores share a memory), Python (runs the tests, the lints and the packaging).
packages=(gcc g++ libc6-dev make pkg-config libhwloc-dev libudev-dev)
python3 -c 'import ensurepip, venv' 2>/dev/null || packages+=(python3 python3-venv)
# faiss: cmake 3.24 and BLAS.
faiss_packages=(cmake libopenblas-dev)
is_for_tests=
case ${1:-} in
    '') ;;
    --faiss) packages+=("${faiss_packages[@]}") ;;
    --arm) packages+=(gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user-static mmdebstrap) ;;
    --browser | --network | --pooler | --proxy | --roots)
        packages=()
        [[ $1 == --browser ]] && wanted=(chromium curl) || wanted=(ip:iproute2 nft:nftables)
        [[ $1 != --pooler ]] || wanted=(/usr/sbin/pgbouncer:pgbouncer)
        [[ $1 != --proxy ]] || wanted=(/usr/sbin/nginx:nginx)
        [[ $1 != --roots ]] || wanted=(/usr/sbin/debootstrap:debootstrap)
        for program in "${wanted[@]}"; do
            command -v "${program%:*}" >/dev/null || packages+=("${program#*:}")
        done
        is_for_tests=yes
        ((${#packages[@]} > 0)) || exit 0
        ;;
    *) printf 'deps: unknown option %s; there are --faiss, --arm, --browser, --network, --pooler, --proxy and --roots\n' "$1" >&2; exit 1 ;;
esac

say() { printf 'deps: %s\n' "$*"; }
fail() { printf 'deps: %s\n' "$*" >&2; exit 1; }

missing_packages() {
    local package state
    for package in "${packages[@]}"; do
        state=$(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null || true)
        # pkgconf stands in for pkg-config on newer systems.
        if [[ $package == pkg-config && $state != installed ]] && command -v pkg-config >/dev/null; then
            continue
        fi
        [[ $state == installed ]] || printf '%s\n' "$package"
    done
}

install_packages() {
    local missing=("$@") as_root=()
    if ((EUID != 0)); then
        if ! command -v sudo >/dev/null; then
            fail "${missing[*]} missing, and neither root nor sudo here: have somebody run: apt-get install ${missing[*]}"
        fi
        as_root=(sudo)
    fi
    # apt-get fails while another one runs, so a second run of this script waits here.
    exec 8<deploy/install-deps.sh
    flock 8
    say "missing: ${missing[*]}; installing with ${as_root[*]:+sudo }apt-get"
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get update -qq </dev/null \
        || say "apt-get update failed; trying with the package lists that are here"
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install -y -qq --no-install-recommends "${missing[@]}" </dev/null \
        || fail "apt-get could not install ${missing[*]}: see its message above"
    flock --unlock 8
    say "installed: ${missing[*]}"
}

# rustup gets the toolchain that rust-toolchain.toml pins; some versions of it
# only do so when asked.
install_toolchain() {
    local channel found
    command -v cargo >/dev/null || fail "cargo is missing: install Rust with rustup, then run this again"
    command -v rustup >/dev/null || return 0
    [[ -z ${RUSTUP_TOOLCHAIN:-} ]] || return 0
    channel=$(sed -n 's/^channel = "\(.*\)"$/\1/p' rust-toolchain.toml)
    found=$(compgen -G "${RUSTUP_HOME:-$HOME/.rustup}/toolchains/$channel-*/bin/cargo-clippy" || true)
    [[ -z $found ]] || return 0
    say "installing the Rust toolchain $channel"
    rustup toolchain install "$channel" --profile minimal --component clippy --component rustfmt \
        || fail "rustup could not install the toolchain $channel: see its message above"
}

if command -v dpkg-query >/dev/null; then
    read -r -a missing <<<"$(missing_packages | tr '\n' ' ')"
    ((${#missing[@]} == 0)) || install_packages "${missing[@]}"
elif [[ -n $is_for_tests || ${1:-} == --arm ]]; then
    fail "not a Debian or Ubuntu system: install ${packages[*]} by hand"
elif [[ $(uname -s) == Darwin ]]; then
    xcode-select --print-path >/dev/null || fail "the C compiler is missing: xcode-select --install"
elif ! pkg-config --exists hwloc 2>/dev/null || ! command -v python3 >/dev/null; then
    fail "not a Debian or Ubuntu system: install gcc, g++, make, pkg-config, Python 3 and the headers of hwloc 2 by hand"
elif [[ ${1:-} == --faiss ]]; then
    say "not a Debian or Ubuntu system: faiss also needs cmake 3.24 and OpenBLAS"
fi
[[ -n $is_for_tests ]] || install_toolchain
