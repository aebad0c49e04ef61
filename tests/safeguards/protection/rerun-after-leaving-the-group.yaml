# A re-run from a step doesn't ask about a host that the policy no longer protects.
workflows:
  ops.outer: {steps: [{behavior: fail}]}
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "host:p2"}
  - decide: {}
  - regroup: p2
  - rerun: {from: 0}
expected: {questions: [p2], logins: p2 p2}
