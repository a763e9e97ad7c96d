#!/usr/bin/env bash
# Lays out the program as every package has it: bin/vicinal, its libraries in lib/vicinal, and
# the licences in share/doc/vicinal. Prints the oldest glibc that runs everything in PREFIX.
#
#   deploy/stage-program.sh PROGRAM PREFIX [--with-libgcc]
#
# A wheel and a .deb can rely on the system's libgcc. It needs patchelf and binutils.
set -euo pipefail
export LC_ALL=C
tree=$(dirname "${BASH_SOURCE[0]}")/..
program=$1 prefix=$2
docs=$prefix/share/doc/vicinal
system='c|m|dl|rt|pthread'
[[ ${3:-} == --with-libgcc ]] || system+='|gcc_s'

# Copies a library's licence, and notes where its source is.
credit() {
    local package
    if ! package=$(dpkg-query --search "*/$(basename "$(dirname "$1")")/$(basename "$1")" 2>/dev/null); then
        echo "no Debian package has $1; add its licence before you pass this package on" >&2
        return
    fi
    package=${package%%: *}
    dpkg-query --show --showformat="$(basename "$1")"' is unchanged from the source package ${source:Package} ${source:Version}' "$package"
    # shellcheck source=/dev/null
    echo " of $(. /etc/os-release && echo "$PRETTY_NAME")."
    install -m 0644 "/usr/share/doc/${package%:*}/copyright" "$docs/LICENSE.${package%:*}"
}

install -d "$prefix/bin" "$prefix/lib/vicinal" "$docs"
install -m 0644 "$tree/LICENSE" "$tree/tests/data/LICENSE.wordnet" "$docs"
# The symbols stay, so that backtraces name their functions.
strip --strip-debug -o "$prefix/bin/vicinal" "$program"
# Unlike RUNPATH, RPATH also holds for the libraries that hwloc needs.
# shellcheck disable=SC2016 # the loader expands it
patchelf --force-rpath --set-rpath '$ORIGIN/../lib/vicinal' "$prefix/bin/vicinal"
chmod 0755 "$prefix/bin/vicinal"

ldd "$program" | while read -r name arrow path _; do
    [[ $arrow == '=>' && ! $name =~ ^lib($system)\.so ]] || continue
    [[ -f $path ]] || { echo "$program needs $name, which is missing; run make deps" >&2; exit 1; }
    install -m 0644 "$path" "$prefix/lib/vicinal/$name"
    credit "$path"
done >"$docs/LIBRARIES"

find "$prefix" -type f \( -name vicinal -o -name '*.so*' \) -exec objdump -p {} + \
    | grep -o 'GLIBC_2\.[0-9]*' | cut -d _ -f 2 | sort -V | tail -n 1
