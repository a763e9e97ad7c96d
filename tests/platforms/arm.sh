#!/usr/bin/env bash
# Checks Linux on ARM from an x86-64 Debian 12, under qemu-user. Run by `make arm-check`.
#
#   tests/platforms/arm.sh [STEP...]
#
#   build   cross-compiles the program, the Python module and the tests, for the other steps
#   demo    `vicinal demo`
#   moving  a data directory goes to ARM and back; VICINAL names the program for this machine
#   tests   the tests of kernels, storage and indexes; TEST chooses some, by parts of their names
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
target=aarch64-unknown-linux-gnu
cross=$(realpath -m "${CARGO_TARGET_DIR:-target}/cross")
built=$cross/$target/cross
libraries=$cross/libraries
qemu=(qemu-aarch64-static -cpu neoverse-n1 -L /usr/aarch64-linux-gnu -E "LD_LIBRARY_PATH=$libraries")

# Unpacks Debian's hwloc for ARM. The cross compiler brings its own libc.
fetch_libraries() {
    rm -rf "$libraries.new"
    mkdir -p "$libraries.new"
    mmdebstrap --quiet --variant=extract --architectures=arm64 --include=libhwloc-dev,libudev-dev bookworm >"$libraries.tar"
    tar -xf "$libraries.tar" -C "$libraries.new" --transform 's|.*/||' --wildcards '*/lib'{hwloc,udev}'.so*' '*/hwloc.pc'
    # shellcheck disable=SC2016 # pkg-config expands it
    sed -i 's|^libdir=.*|libdir=${pcfiledir}|' "$libraries.new/hwloc.pc"
    rm "$libraries.tar"
    mv "$libraries.new" "$libraries"
}

step_build() {
    # The same packages in both commands give the same features, so nothing is compiled twice.
    local chosen=(--package=vicinal{,-python,-os,-distance,-storage,-index} --lib --test storage)
    [[ -d $libraries ]] || fetch_libraries
    export PKG_CONFIG_ALLOW_CROSS=1 PKG_CONFIG_LIBDIR=$libraries
    # jemalloc optimises itself in every profile, which takes minutes.
    export EXTRA_CFLAGS='-g0 -O0'
    tests/platforms/cargo.sh $target test "${chosen[@]}" --test index --no-run --message-format json-render-diagnostics \
        | grep -oP '"executable":"\K[^"]*' | grep -v vicinal_python | sort -r >"$cross/tests"
    tests/platforms/cargo.sh $target build "${chosen[@]}" --bins
}

step_demo() {
    "${qemu[@]}" "$built/vicinal" demo
}

step_moving() {
    python3 -B tests/platforms/move_directory.py "${VICINAL:-$cross/../debug/vicinal}" "${qemu[@]}" "$built/vicinal"
}

step_tests() {
    local programs program name failed=0
    # qemu-user does not pass advice about pages on to the kernel.
    local skipped=(--skip={a_read_of_scattered_pages,bytes_that_the_disk_does_not_give})
    mapfile -t programs <"$cross/tests"
    ((${#programs[@]} > 0)) || { echo 'no test is built; run the step build' >&2; exit 1; }
    for program in "${programs[@]}"; do
        name=$(basename "${program%-*}")
        echo "$name"
        # shellcheck disable=SC2086 # TEST may have several names
        env -C "crates/${name#vicinal_}" "${qemu[@]}" "$program" "${skipped[@]}" ${TEST:-} || failed=1
    done
    return $failed
}

(($# > 0)) || set -- build demo moving tests
for step; do
    declare -F "step_$step" >/dev/null || { echo "there is no step $step; choose from build, demo, moving, tests" >&2; exit 2; }
done
deploy/install-deps.sh --arm
for step; do
    printf '\n== %s\n' "$step"
    "step_$step"
done
