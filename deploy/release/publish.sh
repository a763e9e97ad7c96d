#!/usr/bin/env bash
# Publishes the packages of a release, once all of them are in one folder.
#
#   deploy/release/publish.sh TAG FOLDER
#
# They always become a release on GitHub, through `gh` with GH_TOKEN and GH_REPO. These variables add more:
#
#   PYPI_TOKEN   the wheels go to PyPI
#   NPM_TOKEN    the TypeScript client goes to npm
#   IMAGE        the image goes to this repository of a registry, and the chart to charts/ beside it.
#                REGISTRY_USER and REGISTRY_TOKEN sign in there.
#
# The release on GitHub stays a draft until the rest is done. After a failure, run it again: what is
# published already is passed over.
set -euo pipefail
tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
tag=${1:?give the tag}
version=$("$tree/deploy/release/version.sh" "$tag")
cd "${2:?give the folder of the packages}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

say() { printf 'release: %s\n' "$*"; }
fail() { say "$*" >&2; exit 1; }

# Prints the one file that a pattern names.
one() {
    local found
    mapfile -t found < <(compgen -G "$1")
    ((${#found[@]} == 1)) || fail "${#found[@]} files are named $1, and a release needs one; nothing was published"
    echo "${found[0]}"
}

wheels=() files=()
for pattern in "vicinal-$version"-cp*-manylinux_*_{x86_64,aarch64}.whl "portable/vicinal-$version-py3-none-any.whl"; do
    wheels+=("$(one "$pattern")")
done
npm_package=npm/vicinal-$version.tgz
chart=chart/vicinal-chart-$version.tgz
for pattern in "vicinal_$version"_{amd64,arm64}.deb "vicinal-$version"-linux-{x86_64,aarch64}.tar.gz \
    "image/vicinal-image-$version"-{x86_64,aarch64}.tar.gz "$npm_package" "$chart"; do
    files+=("$(one "$pattern")")
done
files+=("${wheels[@]}")
[[ -z ${IMAGE:-} || -n ${REGISTRY_USER:-} && -n ${REGISTRY_TOKEN:-} ]] \
    || fail "IMAGE needs REGISTRY_USER and REGISTRY_TOKEN; nothing was published"

draft() {
    local is_draft
    # A release has no folders.
    sha256sum "${files[@]}" | sed 's|  .*/|  |' >"$work/SHA256SUMS"
    awk -v version="$version" '/^## / { is_ours = $2 == version; next } is_ours' "$tree/CHANGELOG.md" \
        | sed -E "s|\]\(([^):#][^):]*)\)|](/${GH_REPO:?give the repository as OWNER/NAME}/blob/$tag/\1)|g" >"$work/notes.md"
    if ! is_draft=$(gh release view "$tag" --json isDraft --jq .isDraft 2>/dev/null); then
        gh release create "$tag" --draft --verify-tag --title "Vicinal $version" --notes-file "$work/notes.md"
    elif [[ $is_draft != true ]]; then
        say "GitHub has $tag already, and keeps its files"
        return
    fi
    gh release upload "$tag" --clobber "${files[@]}" "$work/SHA256SUMS"
}

to_pypi() {
    local twine
    twine=${TWINE:-$("$tree/deploy/python-env.sh" python-publishing "$tree/deploy/release/requirements.txt")/bin/twine}
    TWINE_USERNAME=__token__ TWINE_PASSWORD=$PYPI_TOKEN "$twine" upload --non-interactive --skip-existing "${wheels[@]}"
}

to_npm() {
    local registry
    if [[ $(npm view "vicinal@$version" version 2>/dev/null) == "$version" ]]; then
        say "npm has vicinal@$version already"
        return
    fi
    registry=$(npm config get registry)
    # npm reads the variable itself, so no file has the token.
    echo "${registry#*:}:_authToken=\${NPM_TOKEN}" >"$work/npmrc"
    npm publish --userconfig "$work/npmrc" "./$npm_package"
}

to_registry() {
    local helm machine parts=()
    helm=$("$tree/deploy/helm.sh")
    docker login --username "$REGISTRY_USER" --password-stdin "${IMAGE%%/*}" <<<"$REGISTRY_TOKEN"
    for machine in x86_64 aarch64; do
        docker load --input "image/vicinal-image-$version-$machine.tar.gz"
        docker tag "vicinal:$version" "$IMAGE:$version-$machine"
        docker push "$IMAGE:$version-$machine"
        parts+=("$IMAGE:$version-$machine")
    done
    docker buildx imagetools create --tag "$IMAGE:$version" "${parts[@]}"
    "$helm" registry login --username "$REGISTRY_USER" --password-stdin "${IMAGE%%/*}" <<<"$REGISTRY_TOKEN"
    "$helm" push "$chart" "oci://${IMAGE%/*}/charts"
}

draft
left_out=()
if [[ -n ${PYPI_TOKEN:-} ]]; then to_pypi; else left_out+=('PyPI (no PYPI_TOKEN)'); fi
if [[ -n ${NPM_TOKEN:-} ]]; then to_npm; else left_out+=('npm (no NPM_TOKEN)'); fi
if [[ -n ${IMAGE:-} ]]; then to_registry; else left_out+=('a registry (no IMAGE)'); fi
gh release edit "$tag" --draft=false
say "published $tag on GitHub"
for place in "${left_out[@]}"; do
    say "not published to $place"
done
