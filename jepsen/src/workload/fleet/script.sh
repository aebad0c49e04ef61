# shellcheck shell=bash
# Prints numbered lines on both streams, and records its start and its end in the host's ledger.
# The shared ledger gets the start of its execution, as from the actions of other workloads.

record() {
    read -r up _ </proc/uptime
    echo "$1 $SUBJECT $up" >>"$LEDGER"
}

record start
echo "start $ST2_ACTION_EXECUTION_ID $up" >>"$SHARED_LEDGER"
for ((line = 1; line <= COUNT; line++)); do
    # Whoever takes over during the pause finds half a line.
    printf 'out %s' "$line"
    sleep "$PAUSE"
    echo " → $SUBJECT"
    echo "err $line → $SUBJECT" >&2
done
if [ "$FAILS" = yes ]; then
    record fail
    exit 1
fi
record succeed
