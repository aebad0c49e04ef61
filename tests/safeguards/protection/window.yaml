# A window that closes halts the rollout. Its rollback doesn't wait.
workflows:
  ops.outer:
    steps: [{batch: 1, behavior: hold}]
    finally: [{}]
steps:
  - run: {action: ops.outer, hosts: "group:prod"}
  - protect: {policy: window}
  - finish: {}
  - wait: 60
  - cancel: {}
expected: {questions: [], logins: p1 p1}
