#!/usr/bin/env bash
# Measures the web UI in a browser, against a release build with 100,000 stored executions, and prints the figures that
# tests/benches/README.md describes. Nothing else should run on the machine meanwhile.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/node.sh
. scripts/node.sh
if ! has_node; then
    echo "measure-web: Node.js 26 or later is missing: scripts/deps.sh test installs it from conda-forge" >&2
    exit 1
fi
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
# The node embeds the files that are there when it is built.
scripts/build-web.sh
cargo build --release --locked -p squall -p benches
cd web
SQUALL_TEST_BIN_DIR=$CARGO_TARGET_DIR/release npm run figures
