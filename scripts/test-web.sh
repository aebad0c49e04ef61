#!/usr/bin/env bash
# Tests the pages of the web UI in a browser: `test-web.sh rules jobs` runs web/test/rules.browser.ts and jobs.browser.ts,
# and without names all files. Each gets a new node of `SQUALL_TEST_BIN_DIR/squall`, by default the debug build.
# With SQUALL_TEST_URL and SQUALL_TEST_PASSWORD, `handover` uses that new installation instead, and changes it.
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/node.sh
. ./node.sh
if ! has_node; then
    echo "test-web: Node.js 26 or later is missing: scripts/deps.sh test installs it from conda-forge" >&2
    exit 1
fi
# Nodes without these files, or with older ones, get them from a server beside them. Several tests may start at once.
if [ -z "${SQUALL_TEST_URL:-}" ] || [ ! -d ../web/node_modules ]; then flock ../web ./build-web.sh; fi
cd ../web
[ $# -gt 0 ] || set -- test/*.browser.ts
# Chromium aborts its requests when the machine's addresses change, as they do when a test starts a cluster. So it gets a
# network namespace. A user who can't create one can't start such a cluster either. A node with a chosen address has
# to be reachable from outside, and so does an existing one from the browser.
isolated=()
if [ -z "${SQUALL_TEST_LISTEN:-}${SQUALL_TEST_URL:-}" ] && unshare --net ip link set lo up 2>/dev/null; then
    isolated=(unshare --net sh -c 'ip link set lo up && exec "$@"' -)
fi
status=0
for name in "$@"; do
    "${isolated[@]}" node_modules/.bin/vitest run --config test/vitest.config.ts "test/$(basename "$name" .browser.ts).browser.ts" || status=1
done
exit $status
