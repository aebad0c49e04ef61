# The cleanup can't reach the approved hosts that no main step has used, so the run doesn't succeed.
workflows:
  ops.outer:
    steps: [{hosts: {fixed: "host:s1"}}]
    finally: [{batch: 1}]
steps:
  - protect: {}
  - run: {action: ops.outer, hosts: "host:s1,group:prod"}
  - decide: {}
expected: {questions: [p1 p2], logins: s1 s1}
