workflows:
  ops.outer: {tasks: {a: {does: await_signal, items: 3}, b: {does: sleep}, c: {after: [a, b]}}}
steps:
  - {signal: {user: outsider}}
  - {signal: {}}
  - {crash: {after_writes: 6}}
  - {run: {action: ops.outer}}
  - {run: {action: ops.outer}}
  - {control: {change: pause}}
  - {signal: {user: author}}
  - restart
