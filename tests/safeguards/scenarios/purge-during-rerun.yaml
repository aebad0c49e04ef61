workflows:
  ops.outer: {tasks: {a: {does: {approve: {}}}, b: {does: {work: hold}, after: [a]}, last: {cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {decide: {user: approver}}
  - {finish: {fail: true}}
  - {rerun_task: {only_failed: true}}
  - {purge: {}}
  - redefine
  - drain
