# shellcheck shell=bash disable=SC2034
# Sourced, after scripts/cargo.sh, by the scripts that use the last release.
release=3bf6bc31
# The release has a target directory of its own, or its programs would replace today's.
released=$CARGO_TARGET_DIR/released-$release
tree=$released/tree
former=$released/target/debug

unpack() {
    [ ! -d "$tree" ] || return 0
    if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
        echo "The commit $release is missing. This check needs a clone with its history: git fetch --unshallow" >&2
        exit 1
    fi
    mkdir -p "$tree.partial"
    git archive $release | tar -x -C "$tree.partial"
    mv "$tree.partial" "$tree"
}

# Intermediate files are shared with today's build, so the dependencies that haven't changed aren't compiled again.
in_release() (
    export CARGO_BUILD_BUILD_DIR=$CARGO_TARGET_DIR CARGO_INCREMENTAL=0
    cd "$tree" && CARGO_TARGET_DIR=$released/target "$@"
)
