#!/usr/bin/env bash
# Runs everything that must pass. Prints each step and how long it took.
set -euo pipefail
cd "$(dirname "$0")/.."
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
# Nothing here is built twice, so without incremental caches the target directory is a third smaller.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

step() {
    local name=$1 begin=$SECONDS
    shift
    echo "== $name: $*"
    "$@"
    echo "== $name took $((SECONDS - begin)) s"
}

step format cargo fmt --all --check
step comments scripts/check-comments.sh
step "shell lints" scripts/lint-shell.sh
step "Python lints" scripts/lint-python.sh
step "Ansible lints" scripts/lint-ansible.sh
step dependencies scripts/lint-dependencies.sh
step lints cargo clippy --workspace --all-targets --locked -- -D warnings
step rustdoc scripts/lint-rustdoc.sh
step "web UI" scripts/build-web.sh
# One build for programs and tests: each selection of packages has features of its own, so a second one would compile the
# dependencies again.
step build cargo build --workspace --bins --tests --examples --locked
# Everything below this directory is ended, so it differs from that of a fault lab that runs meanwhile.
servers=$PWD/target/tested
export SQUALL_TEST_SERVERS_DIR=$servers
export SQUALL_TEST_SKIPPED=$CARGO_TARGET_DIR/skipped.txt
rm -f "$SQUALL_TEST_SKIPPED"
end() {
    # The servers end with this script, whatever happens.
    "$CARGO_TARGET_DIR/debug/servers" down --dir "$servers"
    if [ -s "$SQUALL_TEST_SKIPPED" ]; then
        echo "== skipped, for lack of"
        sort -u "$SQUALL_TEST_SKIPPED"
    fi
}
trap end EXIT
step "start servers" "$CARGO_TARGET_DIR/debug/servers" up --dir "$servers" --env-file "$servers.env"
# shellcheck disable=SC1090
. "$servers.env"
export SQUALL_TEST_REQUIRE_SERVERS=1
# Tests start Python often, and the shim of a version manager is slow.
if [ "$(head -c 2 "$(command -v python3)")" = '#!' ]; then
    PATH=$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH
fi
step "Python SDK" scripts/test-sdk.sh
step "types of the web UI" scripts/web-types.sh check
step "Helm chart" scripts/test-helm.sh rendering
step manual scripts/manual.sh test
# One of the tests is scripts/test-web.sh. The browser uses one core for minutes, in which others run beside it.
export SQUALL_TEST_WEB_UI=1
step tests cargo nextest run --workspace --locked --profile ci --test-threads $((2 * $(nproc) + 1))
