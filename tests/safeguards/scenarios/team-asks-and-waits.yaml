teams: true
workflows:
  ops.inner: {tasks: {a: {}, last: {does: ask, cleanup: finally}}}
  ops.outer: {tasks: {a: {does: {call: ops.inner}}, last: {does: sleep, cleanup: finally}}}
steps:
  - {run: {user: operator, action: ops.outer}}
