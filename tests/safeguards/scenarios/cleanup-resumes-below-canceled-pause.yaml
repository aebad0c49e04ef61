workflows:
  ops.middle: {tasks: {a: {does: ask}, b: {after: [a]}}}
  ops.outer: {tasks: {a: {delayed: true}, last: {does: {call: ops.middle}, cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {control: {change: pause}}
  - {control: {change: cancel, pick: 1}}
  - {control: {change: pause}}
