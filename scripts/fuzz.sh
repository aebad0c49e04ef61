#!/usr/bin/env bash
# Fuzzes the targets of tests/fuzz, one after the other: fuzz.sh SECONDS [TARGET...]
# An input fails if it causes a panic, or takes more than 1 GiB or 30 s. It is saved in tests/fuzz/failed/TARGET, where
# `make test-slow` finds it. The corpus stays in the target directory for the next run.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=$1
shift
targets=("$@")
[ ${#targets[@]} -gt 0 ] || mapfile -t targets < <(sed -n 's/^    name: "\(.*\)",$/\1/p' tests/fuzz/src/*.rs)

export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/fuzz
tools=$HOME/.cache/squall/cargo-fuzz
export PATH=$PATH:$tools/bin
command -v cargo-fuzz >/dev/null || cargo install --locked --root "$tools" --version 0.13.2 cargo-fuzz
cp Cargo.lock tests/fuzz/libfuzzer/
# The code under test is safe Rust, and sanitizers need a nightly compiler.
cargo fuzz build --fuzz-dir tests/fuzz/libfuzzer --sanitizer none --codegen-units 16
program=$CARGO_TARGET_DIR/$(rustc --print host-tuple)/release/targets

# Prints a target's dictionary. Names of functions and keywords are looked up in tables, so coverage doesn't lead to them.
dictionary() {
    local sources=tests/fuzz/src
    case $1 in
    jinja) sources=core/expr/src ;;
    yaql) sources=core/expr/src/yaql ;;
    schema) sources=core/model/src/schema ;;
    workflow) sources=operations/workflow/src ;;
    esac
    # Strings of one word, and the names in the signatures of YAQL's functions.
    grep -rhoP --exclude=tests.rs '"\K[\w-]{2,30}(?=")|\("(function|method|both) \K[\w,]+' "$sources" |
        tr , '\n' | sort -u | sed -n 's/..*/"&"/p'
    printf '"%s"\n' 2147483648 9223372036854775807 -9223372036854775808 18446744073709551615 1e308 '\xc3\xa9'
}

status=0
for target in "${targets[@]}"; do
    corpus=$CARGO_TARGET_DIR/corpus/$target failed=tests/fuzz/failed/$target log=$CARGO_TARGET_DIR/$target.log
    mkdir -p "$corpus" "$failed"
    dictionary "$target" >"$CARGO_TARGET_DIR/$target.dict"
    if FUZZ_TARGET=$target FUZZ_CORPUS=$corpus "$program" "$corpus" -max_total_time="$seconds" -max_len=4096 \
        -len_control=5 -dict="$CARGO_TARGET_DIR/$target.dict" \
        -rss_limit_mb=1024 -timeout=30 -report_slow_units=30 -artifact_prefix="$failed/" >"$log" 2>&1; then
        echo "$target: $(tail -n 1 "$log")"
    else
        echo "$target: failed, see $log" >&2
        status=1
    fi
    rmdir --ignore-fail-on-non-empty "$failed"
done
exit $status
