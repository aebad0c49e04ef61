# The question of an edited re-run names the edited host, and not the one that the step had before.
workflows:
  ops.inner: {steps: [{hosts: computed}]}
steps:
  - protect: {exempt: [ops.inner]}
  - run: {action: ops.inner, hosts: "host:s1", computed: "host:p1"}
  - rerun: {from: 0, edit: "host:p2"}
  - decide: {}
expected: {questions: [p2], logins: p1 p2}
