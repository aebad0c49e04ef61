# Another team's workflow needs the consent too, and shares it with its caller. The requester can't give it.
workflows:
  ops.outer: {steps: [{action: db.offered}, {hosts: {fixed: "host:p1"}}]}
  db.offered: {steps: [{action: db.touch, hosts: {fixed: "group:prod"}}]}
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "host:s1"}
  - decide: {by_stranger: true}
  - decide: {}
expected: {questions: [p1 p2], logins: p1 p1 p2}
