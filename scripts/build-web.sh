#!/usr/bin/env bash
# Builds the web UI and the manual into web/dist, unless they are up to date. The gateway embeds what is there. Without a
# recent Node.js the binary gets neither, and says so at `/`.
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/node.sh
. ./node.sh
cd ../web

if ! has_node; then
    echo "The web UI isn't built: it needs Node.js 26 or later." >&2
    exit 0
fi
../scripts/build-manual.sh
built=dist/ui/index.html
changed=$(find src build index.html package-lock.json ./*.ts ./*.json ../operations/content/src/*.regex \
    -newer "$built" -print -quit 2>/dev/null || echo all)
[ -n "$changed" ] || exit 0
install_modules
# The checks of a build run after its files are written: none of a failed one may stay for the next `cargo build`.
npm run build || {
    rm -rf dist/ui
    exit 1
}
