#!/usr/bin/env bash
# Checks the workflows with actionlint, and publish.sh against stand-ins for gh, twine, npm, docker and helm.
# Run by `make workflows-check`. It publishes nothing, and needs no network once actionlint is there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
PATH=$(deploy/conda-env.sh actionlint actionlint=1.7.12 shellcheck=0.11.0):$PATH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() { printf 'workflows: %s\n' "$*" >&2; exit 1; }

actionlint .github/workflows/*.yaml
shellcheck deploy/release/*.sh deploy/conda-env.sh deploy/helm.sh
while read -r target; do
    grep -q "^$target:" Makefile || fail "a workflow runs make $target, which the Makefile lacks"
done < <(grep -ohP '(run:|&&) make \K[a-z-]+' .github/workflows/*.yaml)
deploy/release/version.sh >/dev/null

# A tree that is ready for 1.2.3, and its packages.
mkdir -p "$work"/{bin,clients/typescript,deploy,dist/{portable,npm,chart,image}}
cp -R deploy/release deploy/helm.sh "$work/deploy"
cd "$work"
echo 'version = "1.2.3"' >Cargo.toml
echo '  "version": "1.2.3",' >clients/typescript/package.json
printf '## 1.2.3 (2000-01-01)\n\n- See [a page](docs/a.md#b).\n\n## 1.2.2\n\n- Old.\n' >CHANGELOG.md
touch dist/vicinal-1.2.3-cp311-abi3-manylinux_2_35_{x86_64,aarch64}.whl dist/portable/vicinal-1.2.3-py3-none-any.whl \
    dist/vicinal_1.2.3_{amd64,arm64}.deb dist/vicinal-1.2.3-linux-{x86_64,aarch64}.tar.gz \
    dist/image/vicinal-image-1.2.3-{x86_64,aarch64}.tar.gz dist/npm/vicinal-1.2.3.tgz dist/chart/vicinal-chart-1.2.3.tgz

# Each stand-in notes its call. It fails if BROKEN begins that call.
cat >bin/gh <<'END'
#!/usr/bin/env bash
call="${0##*/} $*"
echo "$call" >>"$WORK/calls"
case $call in
    "${BROKEN:-none}"*) exit 1 ;;
    'gh release view'*) cat "$WORK/is-draft" ;;
    'gh release create'*) echo true >"$WORK/is-draft"; cp "${!#}" "$WORK" ;;
    'gh release upload'*) cp "${!#}" "$WORK" ;;
    'gh release edit'*) echo false >"$WORK/is-draft" ;;
    'npm view'*) cat "$WORK/on-npm" ;;
    'npm publish'*) echo 1.2.3 >"$WORK/on-npm" ;;
esac
END
chmod +x bin/gh
for program in twine npm docker helm; do
    cp bin/gh "bin/$program"
done

# publish TAG [VARIABLE=VALUE...]
publish() {
    : >calls
    env -i PATH="$work/bin:$PATH" WORK="$work" GH_REPO=a/b TWINE=twine HELM=helm "${@:2}" \
        deploy/release/publish.sh "$1" dist >said 2>&1
}

has() { grep -qF -- "$2" "$1" || fail "expected \"$2\" in $1, which is: $(<"$1")"; }
lacks() { ! grep -qF -- "$2" "$1" || fail "did not expect \"$2\" in $1, which is: $(<"$1")"; }

# refuses CAUSE TAG [VARIABLE=VALUE...]
refuses() {
    ! publish "${@:2}" || fail "published in spite of: $1"
    has said "$1"
    [[ ! -s calls ]] || fail "a refused release has called $(<calls)"
}

refuses 'tag this commit v1.2.3' v1.2.4
refuses 'IMAGE needs REGISTRY_USER' v1.2.3 IMAGE=host/a/vicinal
mv dist/vicinal_1.2.3_arm64.deb .
refuses '0 files are named vicinal_1.2.3_arm64.deb' v1.2.3
mv vicinal_1.2.3_arm64.deb dist
sed -i '1i ## Unreleased' CHANGELOG.md
refuses 'has a section Unreleased' v1.2.3
sed -i 1d CHANGELOG.md

everywhere=(PYPI_TOKEN=secret NPM_TOKEN=secret IMAGE=host/a/vicinal REGISTRY_USER=a REGISTRY_TOKEN=secret)
! publish v1.2.3 "${everywhere[@]}" BROKEN='docker push' || fail "a failed push went unnoticed"
has is-draft true
has calls 'npm publish'
has notes.md '(/a/b/blob/v1.2.3/docs/a.md#b)'
lacks notes.md Old
[[ $(grep -c '  vicinal[^/]*$' SHA256SUMS) == 11 ]] || fail "the checksums are not those of the 11 packages"

publish v1.2.3 "${everywhere[@]}" || fail "the second attempt has failed: $(<said)"
has is-draft false
has calls 'imagetools create --tag host/a/vicinal:1.2.3 host/a/vicinal:1.2.3-x86_64 host/a/vicinal:1.2.3-aarch64'
has calls 'helm push chart/vicinal-chart-1.2.3.tgz oci://host/a/charts'
for unwanted in 'npm publish' 'release create' secret; do
    lacks calls "$unwanted"
done

publish v1.2.3 || fail "a run for GitHub alone has failed: $(<said)"
has said 'not published to PyPI'
lacks calls 'release upload'
echo 'workflows: actionlint passes, and a release is whole or stays a draft'
