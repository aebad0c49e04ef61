workflows:
  ops.outer: {tasks: {a: {does: {approve: {}}}, last: {delayed: true, cleanup: finally}}}
policies:
  - {action: ops.*, effect: {delay_in_minute: 1}}
steps:
  - {wait: 57}
  - {run: {action: ops.outer}}
  - {decide: {user: approver, reject: true}}
  - {wait: 5}
