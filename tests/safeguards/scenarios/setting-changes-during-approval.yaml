workflows:
  ops.outer: {tasks: {a: {does: {approve: {}}}, b: {after: [a]}}}
steps:
  - {run: {action: ops.outer}}
  - {update: {part: setting}}
