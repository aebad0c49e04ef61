#!/usr/bin/env bash
# Checks licences, sources and known vulnerabilities of all crates that Squall depends on, by the rules in deny.toml.
# Also rejects unused dependencies and scripts.
set -euo pipefail
cd "$(dirname "$0")/.."
python3 scripts/find_unused.py
tools=$HOME/.cache/squall/cargo-deny
export PATH=$PATH:$tools/bin
# shellcheck source=scripts/conda.sh
. scripts/conda.sh
command -v cargo-deny >/dev/null || conda_install "$tools" cargo-deny=0.19 || cargo install --locked --root "$tools" cargo-deny
cargo deny --locked check bans licenses sources
# The database of known vulnerabilities is at github.com, which not every build machine may reach.
if [ -n "${SQUALL_CHECK_ADVISORIES:-}" ]; then
    cargo deny --locked check advisories
else
    echo "lint-dependencies: known vulnerabilities aren't checked: set SQUALL_CHECK_ADVISORIES=1" >&2
fi
