#!/usr/bin/env bash
# Maintains the web UI's types of the API, which come from the OpenAPI document of a node. The binary is
# `SQUALL_TEST_BIN_DIR/squall`, by default the debug build.
#   scripts/web-types.sh check       fails if the types are out of date
#   scripts/web-types.sh generate    writes them
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/node.sh
. scripts/node.sh
squall=${SQUALL_TEST_BIN_DIR:-${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/debug}/squall
types=web/src/api/generated.ts
start_timeout=300

case ${1:-} in
check | generate) ;;
*)
    echo "usage: $0 check|generate" >&2
    exit 2
    ;;
esac
if ! has_node; then
    echo "web-types: Node.js 26 or later is missing: scripts/deps.sh test installs it from conda-forge" >&2
    exit 1
fi
(cd web/generator && install_modules)

work=$(mktemp -d)
SQUALL_CONTENT__BASE_REQUIREMENTS='[]' "$squall" dev --listen 127.0.0.1:0 --data-dir "$work/data" >"$work/log" 2>&1 &
pid=$!
trap 'kill "$pid" 2>/dev/null || true; wait "$pid" || true; rm -rf "$work"' EXIT
deadline=$((SECONDS + start_timeout))
until [ -s "$work/data/addresses.json" ]; do
    if ! kill -0 "$pid" 2>/dev/null || [ $SECONDS -ge $deadline ]; then
        echo "web-types: the node didn't start:" >&2
        cat "$work/log" >&2
        exit 1
    fi
    sleep 0.1
done
address=$(node -p 'require(process.argv[1]).combined' "$work/data/addresses.json")
node web/generator/generate.js "http://$address/api/v1/openapi.json" >"$work/types.ts"

if [ "$1" = generate ]; then
    cp "$work/types.ts" "$types"
elif ! diff -u "$types" "$work/types.ts"; then
    echo "$types is out of date: run \`make web-types\` and commit the result." >&2
    exit 1
fi
