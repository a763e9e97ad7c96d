#!/usr/bin/env bash
# Runs cargo for another system, in cross/ of the target folder.
#
#   tests/platforms/cargo.sh TARGET COMMAND [ARGUMENT...]
#
# It takes the pinned Rust if that has the target. Else it installs an older one from conda-forge,
# which lacks these targets for the pinned one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
cross=$(realpath -m "${CARGO_TARGET_DIR:-target}/cross")
target=$1 command=$2
older=1.94.0
# What our code uses of the pinned Rust, and the older one has only as unstable features.
newer_features=if_let_guard,push_mut

if [[ ! -d $(rustc --print target-libdir --target "$target") ]]; then
    rust=$cross/rust-$older
    if [[ ! -d $rust/lib/rustlib/$target ]]; then
        command -v micromamba >/dev/null \
            || { echo "Rust for $target is missing: rustup target add $target, or install micromamba" >&2; exit 1; }
        micromamba create --yes --quiet --no-deps --prefix "$rust" --override-channels --channel conda-forge \
            "rust=$older" rust-std-{{x86_64,aarch64}-unknown-linux-gnu,aarch64-apple-darwin}"=$older" >&2
    fi
    export PATH=$rust/bin:$PATH RUSTC_WORKSPACE_WRAPPER=$rust/with-features
    printf '#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec "$@" "-Zcrate-attr=feature(%s)"\n' "$newer_features" \
        | install /dev/stdin "$RUSTC_WORKSPACE_WRAPPER"
fi
exec cargo "$command" --config tests/platforms/config.toml --profile cross --target "$target" \
    --target-dir "$cross" --locked --ignore-rust-version "${@:3}"
