#!/usr/bin/env bash
# Checks today's programs against the last release; tests/released/README.md describes how.
#   scripts/test-released.sh [PART...]    openapi, sdk, manual, usages, e2e, upgrade, balancers; all by default
#   scripts/test-released.sh quick        openapi, a sample of usages, and the tests of sdk and manual that differ from today's
#   scripts/test-released.sh record       records the release's OpenAPI document and its results of the usages
# The programs are those in `SQUALL_TEST_BIN_DIR`, by default the debug build. ONLY=REGEX selects end-to-end tests.
# shellcheck disable=SC2317,SC2329 # Parts are called by their names.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
# shellcheck source=scripts/node.sh
. scripts/node.sh
# shellcheck source=scripts/resume.sh
. scripts/resume.sh
# shellcheck source=scripts/last-release.sh
. scripts/last-release.sh
# shellcheck source=scripts/venv.sh
. scripts/venv.sh
# shellcheck source=scripts/processes.sh
. scripts/processes.sh
own_processes scripts/test-released.sh "$@"

programs=${SQUALL_TEST_BIN_DIR:-$CARGO_TARGET_DIR/debug}
results=$PWD/target/results/released
export PYTHONDONTWRITEBYTECODE=1
# Tests start Python often, and the shim of a version manager is slow.
PATH=$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH:/usr/sbin:/sbin

build_release() {
    in_release cargo build --workspace --locked --bin squall --bin servers --test e2e_tests
}

openapi() { PYTHONPATH=tests/manual python3 tests/released/openapi.py "$@"; }

# Judges the results of a part whose failures may be excepted. Its tests must have ended with 0 or the given status.
judge() { # part, status for failed tests, command...
    "${@:3}" || [ $? = "$2" ]
    python3 tests/released/verdict.py "$1" "$results/$1" ${ONLY:+--partial}
}

unchanged() { PYTHONPATH=tests/manual python3 tests/released/unchanged.py "$1" "$tree"; }

part_record() {
    build_release
    openapi record "$former"
    scripts/usages.sh record-missing
}

part_openapi() {
    PYTHONPATH=tests/manual python3 -m unittest discover --quiet --start-directory tests/released
    judge openapi 0 openapi compare "$programs" "$results/openapi/junit.xml"
}

# The tests find the SDK and the system packs by their own location.
part_sdk() {
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    tar -c --exclude sdk/python/tests sdk packs scripts | tar -x -C "$work"
    cp -r "$tree/sdk/python/tests" "$work/sdk/python"
    if $is_quick; then
        read -ra same <<<"$(unchanged sdk-files)"
        echo "Leaving out ${#same[@]} unchanged files of tests, which \`.ci/run\` runs."
        export PYTEST_ADDOPTS=${same[*]/#/--ignore=tests/}
    fi
    SQUALL_TEST_RESULTS=$results/sdk judge sdk 1 "$work/scripts/test-sdk.sh"
    # A run that has crashed leaves no results to judge.
    ls "$results"/sdk/sdk-{with,without}-libraries.xml >/dev/null
}

part_manual() {
    SQUALL_TEST_BIN_DIR=$programs "$tree/scripts/manual.sh" run
}

part_usages() {
    PYTHONPATH=tests:tests/released python3 -m unittest --quiet usages.test_comparison
    SQUALL_TEST_BIN_DIR=$programs scripts/usages.sh "$($is_quick && echo sample || echo check)"
}

part_e2e() {
    build_release
    # Its tests of packages copy the web UI from their own tree.
    in_release scripts/build-web.sh
    # Its test of values operates today's web UI, so it gets today's driver. Its own misreads U+2028 on Node.js 26.
    printf '#!/bin/sh\nexec "%s" "$@"\n' "$PWD/scripts/drive-browser.sh" >"$tree/scripts/drive-browser.sh"
    export SQUALL_TEST_SERVERS_DIR=$PWD/target/released-servers SQUALL_TEST_REQUIRE_SERVERS=1
    export SQUALL_TEST_BIN_DIR=$programs SQUALL_TEST_SKIPPED=$results/e2e/skipped.txt
    # Its tests expect a host that is gone to be given up within a minute.
    export SQUALL_RUNNERS__CONFIRMATION_TIMEOUT=1s
    # The release's tree has no history from which its packages could take their date. Only the tests get the variable,
    # because Cargo would rebuild all C libraries for it, and everything above them.
    local dated
    dated="env SOURCE_DATE_EPOCH=$(git log -1 --format=%ct "$release")"
    # The tests look for the recordings of StackStorm beside their tree.
    ln -sfn "$(dirname "$PWD")/shared" "$released/shared"
    trap '"$former/servers" down --dir "$SQUALL_TEST_SERVERS_DIR"' EXIT
    "$former/servers" up --dir "$SQUALL_TEST_SERVERS_DIR" --env-file "$SQUALL_TEST_SERVERS_DIR.env"
    # shellcheck disable=SC1090
    . "$SQUALL_TEST_SERVERS_DIR.env"
    cat >"$results/e2e/nextest.toml" <<END
[profile.default.junit]
path = "$results/e2e/junit.xml"

# These load all cores, and miss their deadlines beside other tests.
[[profile.default.overrides]]
filter = 'test(/^crash::/)'
threads-required = "num-test-threads"
END
    export SQUALL_TEST_RESULTS=$results "$(test_runner "$dated $PWD/scripts/measure-test.sh")"
    judge e2e 100 in_release nextest run --workspace --locked --test e2e_tests --no-fail-fast \
        --tool-config-file "released:$results/e2e/nextest.toml" -E "test(/${ONLY:-.}/) - test(/^web_ui::/)"
    if [ -s "$SQUALL_TEST_SKIPPED" ]; then sort -u "$SQUALL_TEST_SKIPPED" | sed 's/^/SKIPPED: /'; fi
}

part_upgrade() {
    build_release
    SQUALL_TEST_FORMER_BIN_DIR=$former nextest run --workspace --locked --test jepsen_tests --run-ignored only \
        -E 'test(/^operators::upgrade::/)'
}

part_balancers() {
    local ansible=$CARGO_TARGET_DIR/debian-ansible-venv
    scripts/deps.sh balancers
    build_programs
    (flock 9 && venv_install "$ansible" ansible-core==2.14.18) 9>"$ansible.lock"
    PATH=$PATH:$ansible/bin PYTHONPATH=$PWD/tests/manual unshare --net sh -c 'ip link set lo up && exec "$@"' - \
        python3 tests/released/balancers.py "$former" "$programs"
}

is_quick=false
if [ "$*" = quick ]; then
    is_quick=true
    set -- openapi sdk manual usages
fi
[ $# -gt 0 ] || set -- openapi sdk manual usages e2e upgrade balancers
if ! declare -F "${@/#/part_}" >/dev/null; then
    sed -n '2,6s/^# //p' scripts/test-released.sh >&2
    exit 2
fi
unpack
if [ -z "${SQUALL_TEST_BIN_DIR:-}" ]; then
    scripts/build-web.sh
    scripts/build-debug.sh
fi
open_results "$results" $is_quick
status=0 outcomes=()
for part in "$@"; do
    if has_passed_earlier "$results" "$part"; then
        outcomes+=("$part passed earlier on the same files, and didn't run again")
        continue
    fi
    rm -rf "${results:?}/$part"
    if $is_quick && unchanged "$part"; then
        outcomes+=("$part not run: its tests are unchanged since $release, and \`.ci/run\` runs them")
        continue
    fi
    echo "== $part of $release"
    mkdir -p "$results/$part"
    begin=$SECONDS outcome=succeeded
    # In a condition, the part would ignore `set -e`.
    set +e
    (set -e && "part_$part")
    ended=$?
    set -e
    printf '%s\t%s\n' "$part" $ended >>"$results/steps.tsv"
    [ $ended = 0 ] || outcome=FAILED status=1
    outcomes+=("$part $outcome after $((SECONDS - begin)) s")
done
printf '%s\n' "${outcomes[@]}"
exit $status
