initially: [{second_edition: ops}]
workflows:
  ops.outer: {tasks: {a: {}, b: {after: [a], does: {work: hold}}, undo: {cleanup: on_failure}}}
steps:
  - {run: {action: ops.outer}}
  - {finish: {fail: true}}
  - {rerun_task: {only_failed: true}}
  - drain
  - {rerun_task: {pick: 2, only_failed: true}}
  - drain
