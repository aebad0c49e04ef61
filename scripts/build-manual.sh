#!/usr/bin/env bash
# Builds docs/ into web/dist/manual, unless it is up to date. scripts/build-web.sh calls it.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/node.sh
. scripts/node.sh
# shellcheck source=scripts/mdbook.sh
. scripts/mdbook.sh
built=web/dist/manual

# Compares contents instead of times, because each build makes Cargo link an optimized node again.
fingerprint() {
    { find docs web/manual web/package-lock.json scripts/mdbook.sh -type f && cat $built/sources; } |
        LC_ALL=C sort -u | xargs -d '\n' sha256sum
}
if fingerprint 2>/dev/null | cmp -s - $built/fingerprint; then exit 0; fi

rm -rf $built
if ! has_mdbook; then
    echo "The manual isn't built: it needs mdBook $mdbook_version, which \`make deps\` installs." >&2
    exit 0
fi
(cd web && install_modules && node manual/build.ts)
fingerprint >$built/fingerprint
