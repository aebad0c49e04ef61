#!/usr/bin/env bash
# Checks the links and the markup of doc comments, including those of private items.
set -euo pipefail
cd "$(dirname "$0")/.."
# Rustdoc needs the metadata of every crate, which `cargo clippy -- -D warnings` has already written. Cargo reuses it if
# the settings are the same: these two variables, and the features of tests, which `--examples` selects.
RUSTC_WORKSPACE_WRAPPER=$(rustc --print sysroot)/bin/clippy-driver
export RUSTC_WORKSPACE_WRAPPER CLIPPY_ARGS=-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__
targets=(--lib --examples --bin squall --bin st2 --bin squall-jepsen --bin squall-bench)
# Nobody reads the crates' pages without their private items.
RUSTDOCFLAGS="-D warnings -A rustdoc::private_intra_doc_links" \
    cargo doc --workspace "${targets[@]}" --no-deps --document-private-items --locked --keep-going --quiet
