#!/usr/bin/env bash
# Installs the packages of dist/ (or DIST) as users would. Run by `make packages-check`.
#
#   deploy/check-packages.sh [CHECK...]
#
#   archive  runs in a root that has nothing but glibc; needs root
#   debian   the wheel, then the .deb, in a clean Debian without libhwloc; needs root
#   pythons  the client's tests on each interpreter in PYTHONS, and with the oldest numpy
#   git      pip and cargo install the last commit from a git URL; compiles the server
#
# Without a name, those four run. The others run when they are named:
#
#   portable  the portable wheel runs the Python tour against the archive's server
#   npm       the npm package runs its tour against that server
#   chart     the chart installs into a real API server, and its pods name the release's image
#   image     the image runs the demo, and its server gets healthy; needs Docker
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
dist=$(realpath "${DIST:-$tree/dist}")
work=$(mktemp -d)
container=
trap '[[ -z $container ]] || docker rm --force --volumes "$container" >/dev/null; rm -rf --one-file-system "$work"' EXIT
cd "$work"

fail() { printf 'packages: %s\n' "$*" >&2; exit 1; }

# Runs a command in a root. Its mounts and processes end with it.
inside() {
    local root=$1
    shift
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
        unshare --mount --pid --kill-child --root="$root" --mount-proc "$@"
}

within_a_minute() {
    local began=$SECONDS
    "$@"
    echo "installed, started, loaded and searched in $((SECONDS - began)) s"
    ((SECONDS - began < 60)) || fail "that is more than a minute"
}

check_archive() {
    local library
    mkdir -p bare/{proc,tmp,opt}
    tar -xzf "$dist"/vicinal-*.tar.gz --strip-components=1 -C bare/opt
    [[ -s bare/opt/share/doc/vicinal/LICENSE && -s bare/opt/lib/systemd/system/vicinal.service ]] \
        || fail "the archive lacks the licence or the unit"
    for library in $(ldd bare/opt/bin/vicinal | grep -oE '/[^ ]*/(libc\.|libm\.|ld-linux)[^ ]*'); do
        install -D "$library" "bare$library"
    done
    inside bare /opt/bin/vicinal demo | grep 'Loaded 10,000 rows'
}

check_debian() {
    "$tree/deploy/install-deps.sh" --roots
    debootstrap --variant=minbase --include=ca-certificates,python3-venv bookworm debian ${MIRROR:+"$MIRROR"} >debootstrap.log \
        || fail "debootstrap failed: $(tail -n 3 debootstrap.log)"
    [[ -z $(find debian -name 'libhwloc*') ]] || fail "the clean root has libhwloc"
    cp "$dist"/*.{whl,deb} "$tree/tests/data/wordnet10k.parquet" "$tree/clients/python/examples/tour.py" debian/srv
    "$tree/deploy/pip-download.sh" debian/srv --python-version 3.11 numpy pathspec pyyaml
    within_a_minute inside debian bash -euo pipefail <<'END'
python3 -m venv /opt/env
/opt/env/bin/pip install --quiet --no-index /srv/*.whl
/opt/env/bin/vicinal demo | grep 'Loaded 10,000 rows'
/opt/env/bin/python /srv/tour.py | grep '2999 products'
END
    within_a_minute inside debian bash -euo pipefail <<'END'
dpkg --install /srv/*.deb
vicinal demo | grep 'Loaded 10,000 rows'
test "$(stat -c '%U %a' /var/lib/vicinal)" = 'vicinal 700'
: >/tmp/log
VICINAL_SERVER__ADDRESS=127.0.0.1:0 VICINAL_HTTP__ADDRESS=127.0.0.1:0 \
    setpriv --reuid vicinal --regid vicinal --clear-groups \
    $(sed -n 's/^ExecStart=//p' /lib/systemd/system/vicinal.service) 2>/tmp/log &
until VICINAL_ADDRESS=$(grep -oP ' serves \K\S+' /tmp/log); do
    kill -0 $! || { cat /tmp/log; exit 1; }
    sleep 0.1
done
export VICINAL_ADDRESS
vicinal import -c words --metric cosine /srv/wordnet10k.parquet
vicinal search -c words --id 42 -k 3 --columns word
kill $!
wait $!
echo '# mine' >>/etc/vicinal/vicinal.yaml
dpkg --install /srv/*.deb
grep -q '# mine' /etc/vicinal/vicinal.yaml
dpkg --purge vicinal
test ! -e /usr/bin/vicinal
test -n "$(ls /var/lib/vicinal)"
END
}

# Runs the tests that need no other library. Arguments: the interpreter and numpy's version.
test_on() {
    "$1" -m venv --clear env
    env/bin/pip install --quiet --no-compile "$dist"/*.whl "$2" pytest pytest-asyncio
    env/bin/python -c 'import numpy, sys; print("Python", sys.version.split()[0], "numpy", numpy.__version__)'
    PYTHONPYCACHEPREFIX=$work/bytecode env/bin/pytest --quiet -p no:cacheprovider \
        "$tree"/clients/python/tests/test_{catalogue,writing,reading,processes}.py
}

check_pythons() {
    local python
    for python in ${PYTHONS:-python3}; do
        if [[ $("$python" --version) == 'Python 3.11.'* ]]; then
            test_on "$python" 'numpy==1.24.*'
        else
            test_on "$python" numpy
        fi
    done
}

check_git() {
    export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$tree/target}
    python3 -m venv --clear env
    env/bin/pip install "git+file://$tree#subdirectory=clients/python"
    env/bin/python "$tree/clients/python/examples/tour.py" | grep '2999 products'
    cargo install --locked --root cargo --git "file://$tree" vicinal
    cargo/bin/vicinal demo | grep 'Loaded 10,000 rows'
}

# Prints the path of the archive's program.
unpacked_program() {
    mkdir -p unpacked
    tar -xzf "$dist"/vicinal-*.tar.gz --strip-components=1 -C unpacked
    echo "$work/unpacked/bin/vicinal"
}

check_portable() {
    python3 -m venv --clear env
    env/bin/pip install --quiet "$dist"/portable/*.whl
    VICINAL_PROGRAM=$(unpacked_program) env/bin/python "$tree/clients/python/examples/tour.py" | grep '2999 products'
}

check_npm() {
    local node
    node=$("$tree/deploy/node-env.sh" "$tree/clients/typescript")
    mkdir project
    cp "$tree/clients/typescript/examples/tour.js" project
    echo '{"private": true, "type": "module"}' >project/package.json
    (cd project && PATH=$node:$PATH npm install --offline --no-audit --no-fund --loglevel=error "$dist"/npm/*.tgz)
    # shellcheck disable=SC2016
    PATH=$node:$PATH "$tree/tests/with-server.sh" "$(unpacked_program)" bash -c 'node project/tour.js "$HTTP_ADDRESS"' \
        | grep 'below 100: woollen gloves'
}

check_chart() {
    "$tree/deploy/check-kubernetes.sh" --package "$dist"/chart/*.tgz
}

check_image() {
    local image
    image=$(docker load --quiet --input "$dist"/image/*"-$(uname -m).tar.gz" | sed -n 's/^Loaded image: //p')
    docker run --rm "$image" demo | grep 'Loaded 10,000 rows'
    container=$(docker run --detach --health-interval 1s --env VICINAL_AUTH__REQUIRED=always "$image")
    for _ in {1..60}; do
        [[ $(docker inspect --format '{{.State.Health.Status}}' "$container") != healthy ]] || return 0
        sleep 1
    done
    fail "the image's server is not healthy after a minute: $(docker logs "$container" 2>&1)"
}

(cd "$dist" && sha256sum --check SHA256SUMS)
(($# > 0)) || set -- archive debian pythons git
for check in "$@"; do
    declare -F "check_$check" >/dev/null || fail "there is no check $check; choose from archive, debian, pythons, git, portable, npm, chart, image"
    printf '\n== %s\n' "$check"
    "check_$check"
done
