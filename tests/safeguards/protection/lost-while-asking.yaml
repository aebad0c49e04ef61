# The node is lost after each of the first writes of a request, so also between the claim of its approval and the question.
steps:
  - protect: {}
  - crash: {after_writes: 1}
  - run: {action: ops.touch, hosts: "host:p1"}
  - drain
  - crash: {after_writes: 2}
  - run: {action: ops.touch, hosts: "host:p1"}
  - drain
  - crash: {after_writes: 3}
  - run: {action: ops.touch, hosts: "host:p1"}
  - drain
  - crash: {after_writes: 4}
  - run: {action: ops.touch, hosts: "host:p1"}
  - drain
