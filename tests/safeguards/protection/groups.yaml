# A host joins the protected group while the approval is open, and another one during the run.
workflows:
  ops.outer: {steps: [{batch: 1, behavior: hold}]}
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "host:p1,group:staging"}
  - regroup: s1
  - decide: {}
  - decide: {}
  - finish: {}
  - regroup: s2
  - finish: {}
  - decide: {reject: true}
expected: {questions: [p1, s1, s2], logins: p1 s1}
