#!/usr/bin/env bash
# Checks the web console: types, lints, and flows in Chromium against real servers. It installs
# Chromium and the npm packages if they are missing.
#
#   tests/console/check.sh PROGRAM [WORDS]
#
# WORDS: only the flows with these words in their name, and neither types nor lints.
# CONSOLE_FROM_SOURCE=1: the console's files come from the tree, not from the program.
# CONSOLE_PICTURES=FOLDER: keep a screenshot of every page there, and of each flow that fails.
# CONSOLE_PATIENCE_S=180: how long a flow waits for one thing.
set -euo pipefail
program=$(realpath "${1:?give the path of the program vicinal}")
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
"$root/deploy/install-deps.sh" --browser
PATH=$("$root/deploy/node-env.sh" "$root/tests/console"):$PATH
cd "$root/tests/console"
[[ -z ${2:-} ]] || exec node run.js "$program" "$2"

check_code() {
    mkdir -p node_modules/.cache &&
        node vendor.js &&
        node messages.js >node_modules/.cache/messages.d.ts &&
        tsc --project . &&
        cd "$root" &&
        eslint --config tests/console/eslint.config.js --max-warnings 0 --cache --cache-strategy content \
            --cache-location tests/console/node_modules/.cache/lints crates/http/console tests/console
}

if ! (check_code); then
    echo '0 passed, 1 failed'
    exit 1
fi
exec node run.js "$program"
