workflows:
  db.restore: {tasks: {a: {does: {wipe: succeed}}}}
  ops.outer: {tasks: {c: {does: {call: db.restore}}}}
steps:
  - {run: {action: ops.outer}}
