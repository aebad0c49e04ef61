#!/usr/bin/env bash
# Compares ordinary usage with its recordings from the releases; tests/usages/README.md describes how.
#   scripts/usages.sh check [NAME...]             runs usages, families or patterns; all by default
#   scripts/usages.sh sample                      runs the sample of .ci/run
#   scripts/usages.sh show NAME...                prints results without comparing them
#   scripts/usages.sh record [NAME...]            records them from each release
#   scripts/usages.sh record-missing [NAME...]    records only those that have no recording
# The programs are those in `SQUALL_TEST_BIN_DIR`, by default the debug build. A release is built from git, unless
# `SQUALL_TEST_RELEASES_DIR` has its programs in a folder such as 0.5.0.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
# shellcheck source=scripts/node.sh
. scripts/node.sh
# shellcheck source=scripts/last-release.sh
. scripts/last-release.sh
PATH=$PATH:/usr/sbin:/sbin

python() { PYTHONPATH=tests:tests/manual:tests/released python3 -B "$@"; }

case ${1:-} in
check | sample | show)
    [ -n "${SQUALL_TEST_BIN_DIR:-}" ] || scripts/build-debug.sh --quiet
    python -m usages "$1" "${SQUALL_TEST_BIN_DIR:-$CARGO_TARGET_DIR/debug}" "${@:2}"
    ;;
record | record-missing)
    releases=$(python -m usages.releases)
    while read -r -u 3 version commit; do
        programs=${SQUALL_TEST_RELEASES_DIR:+$SQUALL_TEST_RELEASES_DIR/$version}
        if ! [ -x "$programs/squall" ]; then
            select_release "$commit"
            build_programs
            programs=$former
        fi
        python -m usages "$1" "$programs" "${@:2}"
    done 3<<<"$releases"
    ;;
*)
    sed -n '2,9s/^# //p' scripts/usages.sh >&2
    exit 2
    ;;
esac
