#!/usr/bin/env bash
# Builds `squall` and `st2` without optimization, exactly as the tests need them. Arguments name further targets.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
claim_target_directory
trim_incremental_caches
# Any test gives the dependencies the features that all tests need. This is the smallest one.
exec cargo build --workspace --locked --bin squall --bin st2 --test replace "$@"
