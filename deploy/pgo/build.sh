#!/usr/bin/env bash
# Builds the program and the Python module with profile-guided optimisation, into target/dist.
# Run by `make packages`.
#
# It compiles with counters, trains that program, and compiles again, all in target/pgo. Most libraries
# are compiled only once: their generic code becomes part of our crates, and is covered there.
#
# It takes llvm-profdata of rustc's LLVM from LLVM_PROFDATA, the toolchain or the PATH. Else it adds
# that to the toolchain with rustup, or installs it from conda-forge into the target folder.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
profile=$target/pgo/vicinal.profdata

say() { printf 'pgo: %s\n' "$*" >&2; }

# Runs in a command substitution, where a failed command does not end the script.
find_profdata() {
    local major own tool folder
    major=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
    own=$(rustc --print target-libdir)/../bin/llvm-profdata
    for tool in "${LLVM_PROFDATA:-}" "$own" "llvm-profdata-$major"; do
        command -v "$tool" && return
    done
    command -v rustup >/dev/null && rustup component add llvm-tools >&2 && command -v "$own" && return
    folder=$(deploy/conda-env.sh "llvm-$major" "llvm-tools=$major") && command -v "$folder/llvm-profdata" && return
    say "llvm-profdata of LLVM $major is missing, and could not be installed; name one in LLVM_PROFDATA"
    return 1
}

# Cargo does not see the flags. A profile only fits code with the same symbols, and anything that cargo
# sees would change those. So the crates are cleaned when the flags or the profile change.
clean() {
    cargo clean --quiet --target-dir "$target/pgo" --profile dist --workspace
    cargo clean --quiet --target-dir "$target/pgo" --profile dist -p h2 -p http -p hyper
}

build() {
    PGO_FLAGS=$1 RUSTC_WRAPPER=$PWD/deploy/pgo/rustc \
        cargo build --target-dir "$target/pgo" --profile dist --workspace --locked "${@:2}"
}

if [[ ! -f $profile || -n $(find Cargo.* crates proto deploy/pgo -type f -newer "$profile" -print -quit) ]]; then
    profdata=$(find_profdata)
    rm -rf "$target/pgo/counts" "$profile"
    say 'compiling with counters'
    clean
    build "-Cprofile-generate=$target/pgo/counts -Cdebuginfo=0" --bins
    say 'training'
    python3 -B deploy/pgo/train.py "$target/pgo/dist/vicinal"
    clean
    # Functions that never ran are left out. With counts of zero they would be optimised for size.
    "$profdata" merge --sparse --output "$profile" "$target/pgo/counts"
fi
say 'compiling with the profile'
build "-Cprofile-use=$profile"
mkdir -p "$target/dist"
cp --remove-destination "$target/pgo/dist/"{vicinal,libvicinal_python.so} "$target/dist"
