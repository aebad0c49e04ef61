workflows:
  ops.outer: {tasks: {a: {does: {work: hold}, items: 2}, undo: {does: {wipe: succeed}, cleanup: on_failure}}}
policies:
  - {action: ops.work, effect: {cancel_above: 1}}
steps:
  - {run: {action: ops.outer}}
