name: compare
description: Writes the report.
runner_type: local-shell-script
entry_point: compare.sh
parameters:
  customer: { type: string, required: true, position: 0 }
  orders: { type: file, required: true, position: 1 }
