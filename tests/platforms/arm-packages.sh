#!/usr/bin/env bash
# Runs the image's final stage, then makes and installs the packages, in an emulated Debian for ARM.
# It takes the program of `arm.sh build`. Run by `make arm-packages-check`.
#
# It needs root and Linux 6.7, where a user namespace has a table of interpreters of its own. So the
# machine's table stays as it is.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
cross=$(realpath -m "${CARGO_TARGET_DIR:-target}/cross")
built=$cross/aarch64-unknown-linux-gnu/cross
# Both roots are kept, since each takes minutes.
image=$cross/image builder=$cross/builder

fail() { printf 'arm: %s\n' "$*" >&2; exit 1; }

# Starts this script anew in namespaces that have all users. Only a process outside can map those.
enter_namespaces() {
    ((EUID == 0)) || fail 'this check needs root'
    deploy/install-deps.sh --arm
    (
        while [[ /proc/$$/ns/user -ef /proc/self/ns/user ]]; do sleep 0.1; done
        echo '0 0 65536' | tee /proc/$$/{gid,uid}_map >/dev/null
    ) &
    exec unshare --user sh -c 'until grep -q . /proc/self/uid_map; do sleep 0.1; done; exec "$@"' - \
        unshare --mount --pid --kill-child --mount-proc tests/platforms/arm-packages.sh --inside
}

# Runs the script on standard input in a root. Its mounts and processes end with it.
inside() {
    cp /etc/{hosts,resolv.conf} "$1/etc"
    # shellcheck disable=SC2016 # the inner shell expands them
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin QEMU_CPU=neoverse-n1 DEBIAN_FRONTEND=noninteractive \
        unshare --mount --pid --kill-child sh -ec \
        'mount --rbind /dev "$1/dev"; mount -t proc proc "$1/proc"; exec chroot "$1" bash -euo pipefail -c "$2"' \
        - "$1" "$(cat)" </dev/null
}

# Prints the values of an instruction in the image's final stage.
final() {
    sed -e '/^#/d' -e ':join' -e '/\\$/{N;s/\\\n/ /;b join' -e '}' deploy/Dockerfile \
        | sed -n "/^FROM debian/,\$ s/^$1 //p"
}

make_roots() {
    local tools='binutils python3-venv'
    [[ ! -f $builder/stamp || $(<"$builder/stamp") != "$tools $(final RUN)" ]] || return 0
    rm -rf --one-file-system "$image" "$builder"
    mmdebstrap --quiet --mode=root --skip=check/qemu,chroot/mount/sys --variant=apt --include=passwd \
        --architectures=arm64 bookworm "$image"
    final RUN | inside "$image" >/dev/null
    cp -a "$image" "$builder"
    inside "$builder" <<<"apt-get update -qq; apt-get install -y -qq --no-install-recommends $tools" >/dev/null
    echo "$tools $(final RUN)" >"$builder/stamp"
}

check_image() {
    local user
    user=$(final USER)
    install "$built/vicinal" "$image/usr/bin"
    install -D -m 0644 -t "$image/etc/vicinal" configs/vicinal.yaml
    find "$image/data" -mindepth 1 -delete
    inside "$image" <<END
export $(final ENV) VICINAL_SERVER__ADDRESS=127.0.0.1:27878 VICINAL_HTTP__ADDRESS=127.0.0.1:27879
cd $(final WORKDIR)
setpriv --reuid ${user%:*} --regid ${user#*:} --clear-groups $({ final ENTRYPOINT; final CMD; } | tr '[],\n' ' ') &
until $(final HEALTHCHECK | sed 's/.*CMD//' | tr '[],' ' ') 2>/dev/null; do kill -0 \$!; ((SECONDS < 300)); sleep 2; done
kill -$(final STOPSIGNAL) \$!
wait \$!
END
}

make_packages() {
    mkdir -p "$builder/src/target/dist"
    cp -R --parents Cargo.toml LICENSE clients/python configs deploy proto tests/data "$builder/src"
    cp "$built"/{vicinal,libvicinal_python.so} "$builder/src/target/dist"
    # An emulator would take minutes to compress the symbols of an unoptimised program.
    aarch64-linux-gnu-strip "$builder/src/target/dist/vicinal"
    # The root does not have this machine's settings of pip.
    deploy/pip-download.sh "$builder/wheels" --python-version 3.11 \
        --platform=manylinux{2014,_2_28}_aarch64 numpy "$(grep -o 'uv==[0-9.]*' deploy/python-env.sh)" \
        --requirement={deploy,clients/python}/packaging-requirements.txt
    inside "$builder" <<<'PIP_NO_INDEX=1 PIP_FIND_LINKS=/wheels UV_OFFLINE=1 UV_FIND_LINKS=/wheels /src/deploy/build-packages.sh'
}

check_packages() {
    inside "$builder" <<'END'
cd /src/dist
sha256sum --check SHA256SUMS
rm -rf /opt/*
tar -xzf vicinal-*-linux-aarch64.tar.gz --strip-components=1 -C /opt
dpkg --install vicinal_*_arm64.deb
python3 -m venv /opt/env
/opt/env/bin/pip install --quiet --no-compile --no-index --find-links /wheels vicinal-*_aarch64.whl
for program in /{opt,usr,opt/env}/bin/vicinal; do
    ldd $program | grep lib/vicinal/libhwloc
    $program serve --check -c /etc/vicinal/vicinal.yaml >/dev/null
done
dpkg --purge vicinal
/opt/env/bin/python /src/clients/python/examples/tour.py | grep '2999 products'
END
}

[[ ${1:-} == --inside ]] || enter_namespaces
mount -t binfmt_misc none /proc/sys/fs/binfmt_misc || fail 'this check needs Linux 6.7 or later, with binfmt_misc'
cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
for step in make_roots check_image make_packages check_packages; do
    printf '\n== %s\n' "${step/_/ }"
    $step
done
