workflows:
  ops.outer: {tasks: {a: {}, last: {does: await_signal, cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {control: {change: cancel}}
