#!/usr/bin/env bash
# Runs one test for nextest, and records its CPU time for scripts/test_report.py. That includes the processes that the test
# has waited for, such as its nodes, but not the servers that all tests share.
# It also records that the test has passed, so that a resumed run can leave it out, even after an interruption.
[ -n "${NEXTEST_TEST_NAME:-}" ] || exec "$@"
name=$NEXTEST_BINARY_ID$'\t'$NEXTEST_TEST_NAME earlier=$SQUALL_TEST_RESULTS/earlier-tests.tsv
if [ -s "$earlier" ] && grep -qxF "$name" "$earlier"; then exit 0; fi
TIMEFORMAT=$name$'\t%U\t%S'
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$SQUALL_TEST_RESULTS/cpu.tsv" || exit
if [ -s "$SQUALL_TEST_SKIPPED" ] && grep -qF "$name"$'\t' "$SQUALL_TEST_SKIPPED"; then exit 0; fi
echo "$name" >>"$SQUALL_TEST_RESULTS/passed.tsv"
