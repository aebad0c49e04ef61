workflows:
  ops.middle: {tasks: {a: {}, b: {does: {work: fail}, after: [a]}}}
  ops.outer: {tasks: {a: {does: {work: fail}}, undo: {does: {call: ops.middle}, cleanup: on_failure}}}
steps:
  - {run: {action: ops.outer}}
  - drain
  - {rerun_task: {pick: 3, also: 0}}
  - drain
