workflows:
  ops.outer: {tasks: {a: {}}}
policies:
  - {action: ops.outer, effect: needs_approval}
  - {action: ops.outer, effect: {retries: 2}}
steps:
  - {run: {action: ops.outer}}
  - {decide: {user: approver, reject: true}}
  - {rerun: {user: colleague}}
  - {run: {user: colleague, action: ops.outer}}
  - {flip: unshared}
  - drain
  - {flip: unshared}
  - {run: {user: colleague, action: ops.outer}}
  - {flip: colleague_disabled}
  - drain
  - {wait: 12}
  - {flip: colleague_disabled}
  - {rerun: {user: colleague}}
  - {decide: {user: approver}}
