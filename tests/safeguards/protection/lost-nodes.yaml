# The node is lost while it asks, while the question is open, and while it acts on each decision.
workflows:
  ops.outer: {steps: [{behavior: hold}, {hosts: computed}, {hosts: computed}]}
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "host:s1", computed: "group:prod"}
  - crash: {after_writes: 4}
  - finish: {}
  - restart
  - crash: {after_writes: 1}
  - decide: {}
  - crash: {after_writes: 0}
  - run: {action: ops.touch, hosts: "host:p1"}
  - crash: {after_writes: 0}
  - decide: {reject: true}
  - wait: 60
expected: {questions: [p1 p2, p1], logins: p1 p1 p2 p2 s1}
