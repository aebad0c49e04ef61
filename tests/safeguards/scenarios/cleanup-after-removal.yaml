teams: true
offers: true
installed: true
choices: action
files: true
workflows:
  ops.outer: {short_cleanup: true, tasks: {a: {does: {work: hold}}, b: {after: [a]}, undo: {does: {call: ops.inner}, cleanup: on_failure}, last: {does: {work: hold}, cleanup: finally}, last2: {does: {wipe: succeed}, after: [last], cleanup: finally}}}
  ops.inner: {tasks: {a: {}}}
policies:
  - {action: ops.work, effect: needs_approval}
steps:
  - {run: {user: operator, action: ops.outer}}
  - {decide: {user: approver}}
  - {flip: {removed: ops}}
  - restart
