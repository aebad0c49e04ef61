# An exempt login opens a host for no cleanup, and an exempt workflow exempts neither its draft nor an edit.
workflows:
  ops.outer:
    steps: [{action: ops.health, hosts: computed}]
    finally: [{hosts: computed}]
  ops.inner: {steps: [{hosts: computed}]}
steps:
  - protect: {exempt: [ops.health, ops.inner]}
  - run: {action: ops.outer, hosts: "host:s1", computed: "host:p1,host:s1"}
  - run: {action: ops.inner, hosts: "host:s1", computed: "host:p1"}
  - rerun: {from: 0, edit: "group:prod"}
  - decide: {reject: true}
  - run: {action: ops.inner, hosts: "host:s1", computed: "host:p1", draft: true}
  - decide: {reject: true}
expected: {questions: [p1 p2, p1], logins: p1 p1 s1 s1}
