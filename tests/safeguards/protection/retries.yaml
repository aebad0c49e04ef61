# The retry of a step stays within its run. That of a policy is a new run, and a rejected one isn't retried.
workflows:
  ops.outer: {steps: [{hosts: computed, behavior: fail, retried: true}]}
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "host:s1", computed: "host:p1"}
  - decide: {}
  - wait: 10
  - run: {action: ops.outer, hosts: "host:s1", computed: "host:p1"}
  - decide: {reject: true}
  - wait: 10
  - run: {action: ops.flaky, hosts: p2, behavior: fail}
  - decide: {}
  - wait: 10
  - decide: {reject: true}
  - wait: 10
expected: {questions: [p1, p1, p2, p2], logins: p1 p1 p2}
