#!/usr/bin/env bash
# Runs the fault lab with release builds: `jepsen.sh quick` (5 minutes), `jepsen.sh full` (half an hour), `jepsen.sh soak
# HOURS`. SEED repeats a run. If FORMER names a commit, the nodes begin with it and are upgraded. Histories, reports and
# the table of results are in target/jepsen.
set -euo pipefail
cd "$(dirname "$0")/.."
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
weakened=$CARGO_TARGET_DIR/weakened
former=$CARGO_TARGET_DIR/former
options=(${SEED:+--seed "$SEED"} ${FORMER:+--former-bin-dir "$former"})

lab() { "$CARGO_TARGET_DIR/release/squall-jepsen" "$@"; }

build() {
    if [ -n "${FORMER:-}" ]; then
        build_former
    fi
    cargo build --release --locked -p squall -p jepsen
}

# Builds the node of another commit. The next build replaces it in the target directory.
build_former() {
    local tree
    tree=$(mktemp -d)
    # Removed even if the build fails.
    # shellcheck disable=SC2064
    trap "git worktree remove --force '$tree'" EXIT
    git worktree add --quiet --detach "$tree" "$FORMER"
    # By its folder, because the package had another name.
    (cd "$tree/node" && cargo build --release --locked)
    trap - EXIT
    git worktree remove --force "$tree"
    install -D "$CARGO_TARGET_DIR/release/squall" "$former/squall"
}

# Builds a node whose safeguards can be switched off. The next build replaces it in the target directory.
build_weakened() {
    cargo build --release --locked -p squall --features weakened
    install -D "$CARGO_TARGET_DIR/release/squall" "$weakened/squall"
}

case ${1:-} in
quick)
    build
    lab run --minutes 3 "${options[@]}"
    ;;
full)
    build_weakened
    build
    lab run --minutes 21 --round-minutes 7 --coordinators raft,redis,zookeeper "${options[@]}"
    lab prove --bin-dir "$weakened"
    ;;
soak)
    build
    lab run --minutes $((60 * ${2:?number of hours})) --coordinators raft,redis,zookeeper "${options[@]}"
    ;;
*)
    echo "usage: $0 quick | full | soak HOURS" >&2
    exit 2
    ;;
esac
