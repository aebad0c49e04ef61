# shellcheck shell=bash disable=SC2034
# Sourced, after scripts/cargo.sh, by the scripts that use the last release, or an earlier one.
release=3bf6bc31

# Makes the variables and functions here refer to a release.
select_release() { # commit
    release=$1
    # The release has a target directory of its own, or its programs would replace today's.
    released=$CARGO_TARGET_DIR/released-$release
    tree=$released/tree
    former=$released/target/debug
}
select_release $release

unpack() {
    [ ! -d "$tree" ] || return 0
    if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
        echo "The commit $release is missing. This check needs a clone with its history: git fetch --unshallow" >&2
        exit 1
    fi
    mkdir -p "$tree.partial"
    git archive "$release" | tar -x -C "$tree.partial"
    mv "$tree.partial" "$tree"
}

# Intermediate files are shared with today's build, so the dependencies that haven't changed aren't compiled again.
in_release() (
    export CARGO_BUILD_BUILD_DIR=$CARGO_TARGET_DIR CARGO_INCREMENTAL=0
    cd "$tree" && CARGO_TARGET_DIR=$released/target "$@"
)

# Puts the release's `squall` and `st2` into $former, unless they are there.
build_programs() {
    unpack
    ! [ -x "$former/squall" ] || ! [ -x "$former/st2" ] || return 0
    in_release scripts/build-web.sh
    in_release scripts/build-debug.sh
}
