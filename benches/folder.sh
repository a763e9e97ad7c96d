#!/usr/bin/env bash
# The time of importing a folder of Markdown, and of importing it again unchanged. It makes its own files, of
# five chunks each, and uses no model.
#
#   FILES=10000
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=benches/stage.sh
source "$here/stage.sh"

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
for run in first second third; do
    TIMEFORMAT="the $run import: %1R s"
    time "$vicinal" import -c pages --language english "$scratch/pages"
done
stop
