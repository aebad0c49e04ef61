hosts: true
workflows:
  ops.outer: {tasks: {a: {does: sleep}, last: {cleanup: finally}}}
steps:
  - {run: {user: colleague, action: ops.outer}}
  - drain
