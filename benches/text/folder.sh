#!/usr/bin/env bash
# The time of importing a folder of Markdown, and of importing it again unchanged. It makes its own files, of
# five chunks each, and uses no model.
#
#   FILES=10000
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/../stage.sh"

VICINAL_DATASETS=none set_stage nothing
mkdir "$scratch/pages"
awk -v files="${FILES:-10000}" -v folder="$scratch/pages" 'BEGIN {
    for (page = 0; page < files; page++) {
        file = folder "/" page ".md"
        print "---\ntitle: Page " page "\n---" >file
        for (part = 0; part < 5; part++) {
            printf "\n## Part %d\n\n", part >file
            for (word = 0; word < 90; word++) printf "w%d ", int(2000 * rand()) >file
        }
        close(file)
    }
}'
start data
printf '%s\n\n' "$(setting)"
printf '| import | seconds | what it says |\n|---|--:|---|\n'
TIMEFORMAT=%1R
for run in first second third; do
    { time "$vicinal" import -c pages --language english "$scratch/pages" >"$scratch/said" 2>&3; } 3>&2 2>"$scratch/time"
    printf '| %s | %s | %s |\n' "$run" "$(<"$scratch/time")" "$(head -n 1 "$scratch/said")"
done
stop
