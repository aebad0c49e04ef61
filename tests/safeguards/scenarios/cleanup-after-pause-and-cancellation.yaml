workflows:
  ops.inner: {tasks: {a: {does: {approve: {}}}, b: {after: [a]}}}
  ops.middle: {tasks: {a: {delayed: true}, last: {cleanup: finally, does: {call: ops.inner}}}}
  ops.outer: {tasks: {a: {does: {call: ops.middle}}, last: {cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {control: {change: pause, pick: 1}}
  - {crash: {after_writes: 3}}
  - {control: {change: cancel, pick: 2}}
