#!/bin/sh
set -e
sed "s/^/$1,/" "$2" >"$SQUALL_OUTPUT_DIR/report.csv"
echo "[$(sed 's/\(.*\),\(.*\)/{"Order": "\1", "Remark": "\2"}/' "$2" | paste -sd, -)]"
