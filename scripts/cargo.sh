# shellcheck shell=bash
# Sourced in the repository's root by scripts that run Cargo.
# They share one build only as long as they have the same settings and features, so
# each of them selects the whole workspace and at least one test.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
# CI builds once, and has no use for incremental caches.
if [ -n "${CI:-}" ]; then export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}; fi
# Unoptimized programs read the web UI and the manual from this tree, and don't name their commit, so that changing these
# compiles nothing. Other builds embed them.
export DEVELOPMENT_TREE=$PWD
export PATH=$HOME/.cache/squall/nextest/bin:$PATH

# Runs nextest. `cargo nextest` could prefer an older one in Cargo's home to that of scripts/deps.sh.
nextest() { cargo-nextest nextest "$@"; }

# Makes Cargo rebuild this clone's crates if another clone has used the target directory since. Cargo only compares the
# times of files, so it would keep the other clone's programs, with their code and their paths.
claim_target_directory() {
    local owner=$CARGO_TARGET_DIR/clone
    [ "$(cat "$owner" 2>/dev/null)" != "$PWD" ] || return 0
    [ ! -f "$owner" ] || find . \( -name target -o -name node_modules \) -prune -o -name '*.rs' -exec touch {} +
    mkdir -p "$CARGO_TARGET_DIR" && echo "$PWD" >"$owner"
}

# Removes the incremental caches that were used longest ago, until the rest fit into INCREMENTAL_CACHE_MB. Does nothing
# while Cargo builds.
trim_incremental_caches() (
    cd "$CARGO_TARGET_DIR/debug/incremental" 2>/dev/null && exec 9>>../.cargo-lock && flock --nonblock 9 || exit 0
    du --max-depth=1 --block-size=1M --time --time-style=+%s | sort --key=2,2nr |
        awk -v limit="${INCREMENTAL_CACHE_MB:-16000}" '$3 != "." && (total += $1) > limit { print $3 }' | xargs -r rm -rf
)
