#!/usr/bin/env bash
# `drive-browser.sh URL PASSWORD` opens a test node's web UI, and takes the commands of web/test/driver.ts on stdin.
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/node.sh
. ./node.sh
flock ../web ./build-web.sh </dev/null >&2
cd ../web
exec node --input-type=module --eval '
import { drive } from "./test/driver.ts";
await drive(...process.argv.slice(1));
' "$@"
