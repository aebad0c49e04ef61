files: true
hosts: true
workflows:
  ops.outer: {tasks: {a: {does: {work: fail}, delayed: true}}}
steps:
  - {run: {action: ops.outer}}
  - {wait: 5}
  - {rerun_task: {}}
  - {flip: host_maintained}
