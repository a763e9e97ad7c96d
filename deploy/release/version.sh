#!/usr/bin/env bash
# Prints the version of this tree. With a tag, it fails unless the tree is ready to be released under that tag.
#
#   deploy/release/version.sh [TAG]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

fail() { printf 'release: %s\n' "$*" >&2; exit 1; }

version=$(sed -n '0,/^version = /s/^version = "\(.*\)"$/\1/p' Cargo.toml)
npm_version=$(sed -n 's/^  "version": "\(.*\)",$/\1/p' clients/typescript/package.json)
[[ $npm_version == "$version" ]] || fail "Cargo.toml has $version, and the TypeScript client $npm_version"
if (($# > 0)); then
    [[ $1 == "v$version" ]] || fail "the tag is $1, and Cargo.toml has $version; tag this commit v$version"
    ! grep -qx '## Unreleased' CHANGELOG.md || fail "CHANGELOG.md has a section Unreleased; give it the version"
    grep -qE "^## ${version//./\\.}( |$)" CHANGELOG.md || fail "CHANGELOG.md has no section $version"
fi
echo "$version"
