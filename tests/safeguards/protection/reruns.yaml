# Neither a whole re-run, nor one from a step, nor an edit inherits the consent.
workflows:
  ops.outer: {steps: [{}, {behavior: fail}]}
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "host:p1"}
  - decide: {}
  - rerun: {from: 1}
  - decide: {}
  - rerun: {from: 1, edit: "deploy@P2.invalid"}
  - decide: {}
  - decide: {reject: true}
  - rerun: {pick: 2}
  - decide: {reject: true}
expected: {questions: [p1, p1, p1, p2, p1], logins: p1 p1 p1}
