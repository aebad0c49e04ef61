# shellcheck shell=bash
# Sourced in the repository's root by scripts that run Cargo.
# They share one build only as long as they have the same settings and features, so
# each of them selects the whole workspace and at least one test.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
# Incremental caches make a first build slower and larger, and later ones quicker.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}
# Unoptimized programs read the web UI and the manual from this tree, and don't name their commit, so that changing these
# compiles nothing. Other builds embed them.
export DEVELOPMENT_TREE=$PWD
export PATH=$HOME/.cache/squall/nextest/bin:$PATH

# Runs nextest. `cargo nextest` could prefer an older one in Cargo's home to that of scripts/deps.sh.
nextest() { cargo-nextest nextest "$@"; }
