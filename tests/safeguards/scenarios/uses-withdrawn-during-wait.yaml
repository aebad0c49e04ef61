teams: true
workflows:
  ops.outer: {tasks: {a: {does: ping, delayed: true}, last: {does: ping, cleanup: finally}}}
steps:
  - {run: {user: operator, action: ops.outer}}
  - {flip: uses_withdrawn}
