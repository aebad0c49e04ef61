policies:
  - {action: ops.work, effect: needs_approval}
  - {action: ops.work, effect: {retries: 2}}
rule:
  action: ops.work
steps:
  - {notify: [{}]}
  - {decide: {user: approver}}
  - {finish: {fail: true}}
  - {decide: {user: approver, reject: true}}
  - {rerun: {}}
