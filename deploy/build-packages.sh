#!/usr/bin/env bash
# Packs a built program into dist/, with checksums. Run by `make packages`, which makes the first three.
#
#   deploy/build-packages.sh [wheel] [deb] [archive] [npm] [chart] [image]
#
# Only the image is compiled here, by Docker. The chart names the image IMAGE:VERSION, by default with `vicinal`.
# VICINAL_PROGRAM and VICINAL_MODULE name the program and the Python module, by default those in
# target/dist. DIST names another folder for the packages.
# The portable wheel goes into portable/ there, so that `pip install dist/*.whl` names one file.
set -euo pipefail
umask 022
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
built=${CARGO_TARGET_DIR:-$tree/target}/dist
VICINAL_PROGRAM=$(realpath -m "${VICINAL_PROGRAM:-$built/vicinal}")
VICINAL_MODULE=$(realpath -m "${VICINAL_MODULE:-$built/libvicinal_python.so}")
export VICINAL_PROGRAM VICINAL_MODULE
dist=$(realpath -m "${DIST:-$tree/dist}")
cd "$tree"
version=$(deploy/release/version.sh)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

need_program() {
    local said
    said=$("$VICINAL_PROGRAM" --version) || { echo 'the program is missing; run make packages' >&2; exit 1; }
    [[ $(cut -d ' ' -f 2 <<<"$said") == "$version" ]] || { echo "$VICINAL_PROGRAM is $said, and this tree is $version; build it again" >&2; exit 1; }
    PATH=$(deploy/python-env.sh python-packaging deploy/packaging-requirements.txt)/bin:$PATH
}

pack_wheel() {
    local tools
    tools=$(deploy/python-env.sh python-portable-packaging clients/python/packaging-requirements.txt)
    rm -f "$dist"/{,portable/}vicinal-*.whl
    (cd clients/python && PYTHONDONTWRITEBYTECODE=1 VICINAL_PORTABLE=1 \
        "$tools/bin/hatchling" build --target wheel --directory "$dist/portable" >/dev/null)
    (cd clients/python && PYTHONDONTWRITEBYTECODE=1 hatchling build --target wheel --directory "$dist" >/dev/null)
}

pack_deb() {
    local root=$work/deb glibc size_kb
    rm -f "$dist"/vicinal_*.deb
    glibc=$(deploy/stage-program.sh "$VICINAL_PROGRAM" "$root/usr")
    mv "$root/usr/share/doc/vicinal/"{LICENSE,copyright}
    install -m 0644 deploy/vicinal-gpu.conf configs/collection.yaml "$root/usr/share/doc/vicinal"
    install -D -m 0644 -t "$root/lib/systemd/system" deploy/vicinal.service
    install -D -m 0644 -t "$root/lib/systemd/system/vicinal.service.d" deploy/debian/user.conf
    install -d "$root/etc/vicinal"
    # Commands like `vicinal verify -c` should find the service's data, too.
    sed '/^storage:/,/^[a-z]/ s|^  directory: .*|  directory: /var/lib/vicinal|' \
        configs/vicinal.yaml >"$root/etc/vicinal/vicinal.yaml"
    # A program of another version would refuse this file at its first start.
    env -i "$VICINAL_PROGRAM" serve --check -c configs/vicinal.yaml >/dev/null
    size_kb=$(du -sk "$root" | cut -f 1)
    install -D -m 0755 -t "$root/DEBIAN" deploy/debian/{postinst,prerm,postrm}
    echo /etc/vicinal/vicinal.yaml >"$root/DEBIAN/conffiles"
    (cd "$root" && find lib usr -type f -exec md5sum {} + >DEBIAN/md5sums)
    sed -e "s/@VERSION@/${version/-/\~}/; s/@GLIBC@/$glibc/; s/@SIZE@/$size_kb/" \
        -e "s/@ARCHITECTURE@/$(dpkg --print-architecture)/" deploy/debian/control >"$root/DEBIAN/control"
    dpkg-deb --root-owner-group -Zzstd -z9 --build "$root" "$dist" >/dev/null
}

pack_archive() {
    local name
    name=vicinal-$version-linux-$(uname -m)
    rm -f "$dist"/vicinal-*.tar.gz
    deploy/stage-program.sh "$VICINAL_PROGRAM" "$work/$name" --with-libgcc >/dev/null
    install -D -m 0644 -t "$work/$name/share/vicinal" configs/{vicinal,collection}.yaml deploy/vicinal-gpu.conf
    install -d "$work/$name/lib/systemd/system"
    sed 's|=/usr/bin/vicinal|=/usr/local/bin/vicinal|' deploy/vicinal.service \
        >"$work/$name/lib/systemd/system/vicinal.service"
    tar --sort=name --owner=0 --group=0 --numeric-owner -czf "$dist/$name.tar.gz" -C "$work" "$name"
}

pack_npm() {
    local node
    node=$(deploy/node-env.sh clients/typescript)
    rm -rf "$dist/npm"
    mkdir "$dist/npm"
    (cd clients/typescript && PATH=$node:$PATH npm pack --loglevel=error --pack-destination "$dist/npm" >/dev/null)
}

# Helm's own name for the file is that of the npm package.
pack_chart() {
    local helm
    helm=$(deploy/helm.sh)
    cp -RL deploy/chart "$work/chart"
    sed -i "s|^image: .*|image: ${IMAGE:-vicinal}:$version|" "$work/chart/values.yaml"
    "$helm" package "$work/chart" --version "$version" --app-version "$version" --destination "$work" >/dev/null
    rm -rf "$dist/chart"
    install -D -m 0644 "$work/vicinal-$version.tgz" "$dist/chart/vicinal-chart-$version.tgz"
}

pack_image() {
    docker build --file deploy/Dockerfile --tag "vicinal:$version" .
    rm -rf "$dist/image"
    mkdir "$dist/image"
    docker save "vicinal:$version" | gzip >"$dist/image/vicinal-image-$version-$(uname -m).tar.gz"
}

(($# > 0)) || set -- wheel deb archive
mkdir -p "$dist"
for package in "$@"; do
    case $package in
        wheel | deb | archive) need_program ;;
        npm | chart | image) ;;
        *) echo "there is no package $package; choose from wheel, deb, archive, npm, chart, image" >&2; exit 2 ;;
    esac
    echo "packing the $package"
    "pack_$package"
done
cd "$dist"
shopt -s nullglob
packages=({,portable/,npm/,chart/,image/}vicinal*.{whl,deb,tar.gz,tgz})
sha256sum "${packages[@]}" >SHA256SUMS
du -h "${packages[@]/#/$dist/}"
