workflows:
  ops.outer: {tasks: {a: {does: {work: hold}, items: 3, batch: 1}}}
steps:
  - {run: {action: ops.outer}}
  - {finish: {}}
  - {finish: {fail: true}}
  - {rerun_task: {only_failed: true, edit: {parameter: 0}}}
  - drain
