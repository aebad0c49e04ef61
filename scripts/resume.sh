# shellcheck shell=bash
# Sourced by the scripts whose runs RESUME=1 can continue.

# Prints a hash of all files that git tracks or would track, of the toolchain and of the tests' settings.
run_inputs() {
    local index
    index=$(mktemp) && cp -p "$(git rev-parse --git-path index)" "$index" || return
    {
        GIT_INDEX_FILE=$index git add --all && GIT_INDEX_FILE=$index git write-tree
        rustc --version
        env | sed -En '/^(SQUALL_|PROPTEST_|ONLY=|SEED=)/p' | sort
        echo "$@"
    } | sha256sum
    rm -f "$index"
}

# Empties the directory of a run's results, unless the run continues the last one.
open_results() { # directory, further inputs...
    local inputs
    inputs=$(run_inputs "${@:2}" 2>/dev/null) || inputs=
    if [ "${RESUME:-}" = 1 ] && [ -n "$inputs" ] && [ "$inputs" = "$(cat "$1/inputs" 2>/dev/null)" ]; then
        echo "Resuming the last run: what has passed on this tree doesn't run again."
        touch "$1/steps.tsv" "$1/passed.tsv"
        awk -F '\t' '$2 == 0' "$1/steps.tsv" >>"$1/earlier-steps.tsv"
        cp "$1/passed.tsv" "$1/earlier-tests.tsv"
        rm "$1/steps.tsv"
    else
        [ "${RESUME:-}" != 1 ] || echo "Running everything: there is no earlier run with these files and settings."
        rm -rf "$1"
        mkdir -p "$1"
        echo "$inputs" >"$1/inputs"
    fi
}

has_passed_earlier() { # directory, step
    awk -F '\t' -v step="$2" '$1 == step { found = 1 } END { exit !found }' "$1/earlier-steps.tsv" 2>/dev/null
}

# Prints the variable that makes nextest start each test through scripts/measure-test.sh.
test_runner() { echo "CARGO_TARGET_$(rustc --print host-tuple | tr a-z- A-Z_)_RUNNER=$1"; }
