#!/usr/bin/env bash
# Runs parts of the checks, goes on after a failure, and ends with a report. The Makefile has a target for each part.
#   scripts/test.sh PART...            Rust tests: unit, main, cases, round, rounds, faults, operators, browser, slow
#                                      others: lint, script-lints, links, web, sdk, pythons, types, chart, manual, selection
#   scripts/test.sh ci                 the parts that every change must pass besides main
#   scripts/test.sh all                all parts, with full sizes
#   scripts/test.sh only NAME...       the Rust tests whose names contain one of these texts
#   scripts/test.sh changed [COMMIT]   what the work since a commit can have broken
# With SQUALL_TEST_NO_SKIPS=1, the run fails if a test can't run. The results stay in target/results.
# With RESUME=1, only what the last run hasn't passed runs, unless a file has changed since.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
# shellcheck source=scripts/node.sh
. scripts/node.sh
# shellcheck source=scripts/resume.sh
. scripts/resume.sh
# shellcheck source=scripts/processes.sh
. scripts/processes.sh
own_processes scripts/test.sh "$@"

# The Rust tests of each part. `cases` loses the main paths of tests/subjects.toml, and the tests of the other long parts.
# `main` has all that no long part has, so none is left out.
declare -A filters=(
    [unit]='kind(lib) + kind(bin)'
    [cases]='package(e2e) + package(safeguards)
        + (package(runners) & kind(test) & test(/^(http::comparison|remote::(logins|proxies|resolution|stopping|unlike_hosts))::/))
        + (package(content) & kind(test) & test(/^(apply::crashes|system_packs::shell_injection)::/))
        + (package(scheduler) & kind(test) & test(/^flow_control::(fan_out|rule_that_triggers_itself)/))
        + test(the_log_stays_bounded_under_load)'
    [round]='package(jepsen) & test(=faults::short_round)'
    [rounds]='package(jepsen) & test(/^faults::/)'
    [faults]='(kind(test) & test(/^(faults|postgres_faults|crash|crash_cluster)::/))
        + (package(bus-rabbitmq) & test(/^cluster::/)) + package(servers)
        + (package(raft) & test(/^(linearizable|simulation)::/))'
    [operators]='(package(jepsen) & kind(test)) - test(/^(faults|\w+_checker)::/) - test(after_the_leader_is_killed)'
    [browser]='(package(e2e) & test(/^web_ui::/)) - test(=web_ui::jobs) - test(every_file_is_listed)'
    [slow]='package(differential) + package(fuzz) + (package(expr) & binary(amplification))
        + (package(e2e) & test(/^(large_data|large_workflows|oversized|schemathesis|cli::compare|pack_environment)::/))
        + (package(gateway) & kind(test) & test(/^(fuzz|large_executions|long_lists)::/))
        + test(dashboard_has_data) + test(calling_itself_500_times) + test(outlives_its_token) + test(/^many_sensors::/)
        + test(waiting_run_names_the_host) + test(host_that_stays_unreachable) + test(a_person_releases_a_host)
        + test(timeout_of_a_step_ends_a_reboot) + test(unoptimized_program_is_packaged) + test(real_powershell::)'
)
other_long="(${filters[faults]}) + (${filters[operators]}) + (${filters[browser]}) + (${filters[slow]})"
filters[cases]="(${filters[cases]}) - ($(python3 scripts/select_tests.py main-paths)) - ($other_long)"
filters[main]="not ($other_long + (${filters[cases]}))"

# With `is_selective`, only the `programs` are built, and a server starts when a test asks for it.
parts=${*:-main} filter='' programs='' is_selective=false
results=$PWD/target/results/${parts// /-}
case $parts in
ci) parts='lint cases round manual pythons' ;;
all) parts='lint main cases faults operators browser slow' && export SQUALL_TEST_FULL=1 ;;
'only '*)
    parts='' names=("${@:2}") is_selective=true results=$PWD/target/results/only
    programs=$(python3 scripts/select_tests.py find "${names[@]}")
    filter="none()$(printf ' + test(%s)' "${names[@]}")"
    ;;
changed | 'changed '*)
    is_selective=true results=$PWD/target/results/changed
    choice=$(python3 scripts/changed_tests.py "${@:2}")
    { read -r parts && read -r programs && read -r filter; } <<<"$choice" || true
    [ -n "$parts$programs" ] || exit 0
    ;;
esac
wants() { [[ " $parts " =~ \ ($1)\  ]]; }
for part in $parts; do
    if [ -n "${filters[$part]:-}" ]; then
        filter+="${filter:+ + }(${filters[$part]})" is_selective=false
    elif ! [[ $part =~ ^(lint|script-lints|links|web|sdk|pythons|types|chart|manual|selection)$ ]]; then
        echo "There is no part $part." >&2
        sed -n '2,10s/^# //p' scripts/test.sh >&2
        exit 2
    fi
done

open_results "$results" "$filter"
export SQUALL_TEST_RESULTS=$results
# This directory is removed in the end, so it differs from that of a fault lab that runs meanwhile.
servers=$PWD/target/tested
temporary=${TMPDIR:-/tmp}
# Servers and nodes sync all the time, so the data of the Rust tests stays in memory if 12 GiB are free there. Tests kill
# processes, not the machine, so they find the same data either way.
if [ "$(findmnt -bnfo AVAIL -O nonoexec /dev/shm || echo 0)" -gt $((12 << 30)) ]; then
    servers=/dev/shm/squall-tested-$(id -u)-$(cksum <<<"$PWD" | cut -d ' ' -f 1)
    temporary=/dev/shm
fi
export SQUALL_TEST_SERVERS_DIR=$servers
# The report decides on skips, because a test that lacks root gets a second run.
no_skips=${SQUALL_TEST_NO_SKIPS:-}
unset SQUALL_TEST_NO_SKIPS
# Tests start Python often, and the shim of a version manager is slow.
if [ "$(head -c 2 "$(command -v python3)")" = '#!' ]; then
    PATH=$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH
fi
PATH=$PATH:/usr/sbin:/sbin

# Runs a command, records its outcome for the report, and returns its status.
required_step() { # name, command...
    local begin=$SECONDS status=0
    echo "== $1"
    "${@:2}" || status=$?
    printf '%s\t%s\t%s\n' "$1" $status $((SECONDS - begin)) >>"$results/steps.tsv"
    return $status
}
step() {
    if has_passed_earlier "$results" "$1"; then echo "== $1: passed earlier"; else required_step "$@" || true; fi
}

web() (cd web && install_modules && npm run "$@")

script_lints() {
    step "shell lints" scripts/lint-shell.sh
    step "Python lints" scripts/lint-python.sh
    step "Ansible lints" scripts/lint-ansible.sh
}

lint() {
    step format cargo fmt --all --check
    step comments scripts/check-comments.sh
    script_lints
    step "web lints" web lint
    step "web type check" web typecheck
    step dependencies scripts/lint-dependencies.sh
    step clippy cargo clippy --workspace --all-targets --locked --keep-going -- -D warnings
    step rustdoc scripts/lint-rustdoc.sh
}

# Builds the tests with the programs that they start, and describes them so that nextest can run them without Cargo.
build() {
    trim_incremental_caches
    local list=(nextest list --workspace --locked --list-type binaries-only --message-format json)
    if ! needs_servers && ! wants selection; then
        if wants 'types|chart|manual'; then scripts/build-web.sh && scripts/build-debug.sh || return; fi
        [ -n "$filter" ] || return 0
        list+=(--lib --bins)
        # shellcheck disable=SC2206
        if $is_selective; then list=(python3 scripts/select_tests.py build $programs); fi
    fi
    "${list[@]}" >"$results/binaries.json" && cargo metadata --format-version 1 --locked --no-deps >"$results/cargo.json"
}

list_tests() { nextest list "$@" --binaries-metadata "$results/binaries.json" --cargo-metadata "$results/cargo.json"; }
has_match() { [ -n "$(list_tests -E "$filter")" ]; }
check_selection() { list_tests --message-format json | python3 scripts/select_tests.py check; }

needs_servers() { wants 'main|cases|rounds?|faults|operators|browser|slow'; }

rust_tests() { # name of the results, filter, command prefix...
    local status=0 junit=target/nextest/ci/junit.xml
    rm -f $junit
    : >"$results/$1.skipped"
    TMPDIR=$files SQUALL_TEST_SKIPPED=$results/$1.skipped "${@:3}" \
        env "$(test_runner scripts/measure-test.sh)" cargo-nextest nextest run --profile ci -E "$2" \
        --binaries-metadata "$results/binaries.json" --cargo-metadata "$results/cargo.json" \
        --test-threads $((3 * $(nproc))) || status=$?
    mv -f $junit "$results/$1.xml" && return $status
}

# Asks for the password now, and keeps it valid until the tests that need root have their turn.
keep_sudo() {
    [ "$(id -u)" != 0 ] && command -v sudo >/dev/null || return 0
    sudo -n true 2>/dev/null || sudo -v -p "Some tests need root, and are skipped without it. Password of %p: " || return 0
    while sleep 30 && kill -0 $$ && sudo -n true; do :; done >/dev/null 2>&1 &
    sudo_keeper=$!
}

# Tests with servers often wait, so the lints run beside them, on cores that would be idle. Linux shares time between
# sessions first, so the lints get a session of their own with the lowest weight.
start_lint() {
    # shellcheck disable=SC2016
    setsid sh -c 'echo 19 2>/dev/null >/proc/$$/autogroup; exec chrt --idle 0 scripts/test.sh lint' >"$results/lint.log" 2>&1 &
    lint_session=$!
}

finish_lint() {
    local status=0
    wait "$lint_session" || status=$?
    lint_session=
    cat "$results/lint.log"
    return $status
}

clean_up() {
    end_processes
    remove_test_data "$servers" "$files"
}

script_tests() {
    if wants script-lints; then script_lints; fi
    if wants links; then step links python3 -B tests/manual/links.py; fi
    if wants 'unit|main|web'; then
        step "web unit tests" web test -- --reporter=default --reporter=junit --outputFile="$results/web.xml"
    fi
    if wants slow; then
        step "Python SDK, all versions" scripts/test-sdk.sh 3.{8..13}
    elif wants pythons; then
        step "Python SDK, oldest and newest version" scripts/test-sdk.sh 3.8 3.13
    elif wants 'unit|main|sdk'; then
        step "Python SDK" scripts/test-sdk.sh
    fi
}

tests() {
    # Short, because it has sockets, and open to the other users as whom actions run.
    files=$(mktemp -d -p "$temporary" squall.XXX) && chmod 1777 "$files"
    # With full sizes, each node makes its own store.
    [ "${SQUALL_TEST_FULL:-}" = 1 ] || export SQUALL_TEST_PREPARED_DIR=$files/prepared
    trap clean_up EXIT
    trap 'echo "Interrupted. To continue, repeat the command with RESUME=1." >&2; exit 130' INT
    keep_sudo
    if ! $is_selective || wants selection; then step "build the web UI" scripts/build-web.sh; fi
    # These don't need the programs, and fill the cores that the build leaves idle.
    script_tests >"$results/scripts.log" 2>&1 &
    local beside=$! is_built=true
    required_step build build || is_built=false
    tail --lines=+1 --follow --sleep-interval=0.1 --pid=$beside "$results/scripts.log"
    $is_built || return 0
    if [ -n "${names:-}" ]; then required_step "find tests that match ${names[*]}" has_match || return 0; fi
    if wants 'main|selection'; then step "selection of tests" check_selection; fi
    if wants 'main|types'; then step "types of the web UI" scripts/web-types.sh check; fi
    if wants 'main|chart'; then step "Helm chart" scripts/test-helm.sh rendering; fi
    # Only now, because Cargo runs one build at a time.
    if wants lint && needs_servers; then start_lint; fi
    if wants 'manual|slow'; then step manual scripts/manual.sh test; fi
    [ -n "$filter" ] || return 0
    if $is_selective; then
        export SQUALL_TEST_SERVERS_ON_DEMAND=$servers
    elif needs_servers && required_step "start servers" "$CARGO_TARGET_DIR/debug/servers" up --dir "$servers" --env-file "$results/servers.env"; then
        # shellcheck disable=SC1091
        . "$results/servers.env"
    fi
    # Skipped tests get another chance in a resumed run.
    required_step "Rust tests" rust_tests rust "$filter" || true
    local need_root
    need_root=$(sort -u "$results/rust.skipped" | awk -F '\t' '$3 == "root" { printf " + (binary_id(=%s) & test(=%s))", $1, $2 }')
    if [ -n "$need_root" ] && [ -n "${sudo_keeper:-}" ]; then
        step "Rust tests that need root" rust_tests sudo "none()$need_root" scripts/test-as-root.sh
    fi
    if [ -n "${lint_session:-}" ]; then required_step "the rest of the lints" finish_lint || true; fi
}

claim_target_directory
if wants lint && ! needs_servers; then lint; fi
if [ "$parts" != lint ]; then tests; fi
report=(python3 scripts/test_report.py "$results" ${no_skips:+--no-skips})
if [ "${*:-main}" = main ]; then report+=(--name-costly-tests); fi
"${report[@]}"
