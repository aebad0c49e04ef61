# The rollback names the whole group, but returns only to the host that the rollout has reached.
workflows:
  ops.outer:
    steps: [{batch: 1, behavior: fail}]
    on_failure: [{hosts: parameter}]
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "group:prod"}
  - decide: {}
expected: {questions: [p1 p2], logins: p1 p1}
