#!/usr/bin/env bash
# Checks that each crate compiles by itself, with and without its tests. In a build of the whole workspace, another crate
# may turn on a feature that it has forgotten. Arguments name the crates; by default, all are checked.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
export CARGO_INCREMENTAL=0
failed=
crates=${*:-$(cargo tree --workspace --locked --depth 0 --prefix none | cut -d ' ' -f 1)}
for crate in $crates; do
    echo "== $crate"
    cargo check --quiet --locked --package "$crate" && cargo check --quiet --locked --package "$crate" --all-targets ||
        failed+=" $crate"
done
[ -z "$failed" ] || { echo "These crates don't compile by themselves:$failed" >&2 && exit 1; }
