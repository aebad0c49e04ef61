workflows:
  ops.outer: {tasks: {a: {delayed: true}, b: {}}}
policies:
  - {action: ops.work, effect: {delay_in_minute: 1}}
  - {action: ops.work, effect: needs_approval}
steps:
  - {run: {action: ops.outer}}
  - {control: {change: pause}}
  - {decide: {user: approver}}
  - {wait: 61}
  - {control: {change: resume}}
  - {decide: {user: approver}}
