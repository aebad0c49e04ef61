#!/usr/bin/env bash
# Runs one test for nextest, and records its CPU time for scripts/test_report.py. That includes the processes that the test
# has waited for, such as its nodes, but not the servers that all tests share.
[ -n "${NEXTEST_TEST_NAME:-}" ] || exec "$@"
TIMEFORMAT=$NEXTEST_BINARY_ID$'\t'$NEXTEST_TEST_NAME$'\t%U\t%S'
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$SQUALL_TEST_RESULTS/cpu.tsv"
