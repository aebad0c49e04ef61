#!/usr/bin/env bash
# Runs the fault lab. SEED repeats a run.
#
# `jepsen.sh quick` runs the tests that cause each kind of fault once. `jepsen.sh full` (about an hour) and
# `jepsen.sh soak HOURS` use release builds, and write histories, reports and the table of results to target/jepsen. If
# FORMER names a commit, their nodes begin with it and are upgraded. PREBUILT=1 uses the programs that are in
# `current/` and `weakened/` of Cargo's target directory.
#
# `jepsen.sh full PART...` runs only some of healthy, backlog, cold-start, restore, faults and prove.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
current=$CARGO_TARGET_DIR/current
weakened=$CARGO_TARGET_DIR/weakened
former=$CARGO_TARGET_DIR/former
options=(${SEED:+--seed "$SEED"} ${FORMER:+--former-bin-dir "$former"})
rounds=(healthy backlog cold-start restore faults)

lab() { "$current/squall-jepsen" "$@"; }

run_part() {
    case $1 in
    # No alert may fire.
    healthy) lab run --healthy --minutes 2 ;;
    # Work waits for slots here by design, so times aren't judged.
    backlog)
        lab run --slots 6 --ignore-times --minutes 5 ${SEED:+--seed $((SEED + 1000000))} \
            --nemeses power-off,lose-majority,rabbitmq,postgresql-failover,lose-host
        ;;
    cold-start) lab run --nemeses cold-start --minutes 1 ${SEED:+--seed $((SEED + 2000000))} ;;
    # A round restores only its last backup, so these are short.
    restore)
        lab run --nemeses restore,request-restart-all --minutes 2 --round-minutes 1 ${SEED:+--seed $((SEED + 3000000))}
        ;;
    faults) lab run --coordinators raft,redis,zookeeper "${options[@]}" ;;
    prove) lab prove --bin-dir "$weakened" ;;
    esac
}

# Runs all of these parts, even if one fails.
run_parts() {
    local part failed=()
    for part; do
        run_part "$part" || failed+=("$part")
    done
    [ ${#failed[@]} = 0 ] || { echo "Failed parts: ${failed[*]}" >&2 && exit 1; }
}

usage() {
    echo "usage: $0 quick | full [PART...] | soak HOURS (parts: ${rounds[*]} prove)" >&2
    exit 2
}

# The lab uses copies of the programs, so that a build beside it doesn't change the nodes in the middle of a run.
build() {
    [ -z "${PREBUILT:-}" ] || return 0
    if [ -n "${FORMER:-}" ]; then
        build_former
    fi
    # With `st2`, the dependencies have the same features as in `make build`, and aren't compiled again.
    cargo build --release --locked -p squall -p st2 -p jepsen
    install -D -t "$current" "$CARGO_TARGET_DIR"/release/{squall,squall-jepsen}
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
    [ -z "${PREBUILT:-}" ] || return 0
    cargo build --release --locked -p squall -p st2 --features squall/weakened
    install -D "$CARGO_TARGET_DIR/release/squall" "$weakened/squall"
}

case ${1:-} in
quick)
    env ${SEED:+SQUALL_TEST_SEED="$SEED"} SQUALL_TEST_NO_SKIPS=1 scripts/test.sh rounds
    ;;
full)
    shift
    [ $# -gt 0 ] || set -- "${rounds[@]}" prove
    for part; do
        [[ " ${rounds[*]} prove " == *" $part "* ]] || usage
    done
    [[ " $* " != *" prove "* ]] || build_weakened
    build
    options+=(--minutes 18 --round-minutes 6)
    run_parts "$@"
    ;;
soak)
    options+=(--minutes $((60 * ${2:?number of hours})))
    build
    run_parts "${rounds[@]}"
    ;;
*) usage ;;
esac
