hosts: true
workflows:
  ops.middle: {tasks: {a: {does: {approve: {}}}, b: {after: [a], does: {work: hold}}}}
  ops.outer: {tasks: {a: {does: {call: ops.middle}}, last: {does: {call: ops.middle}, after: [a]}}}
steps:
  - {flip: host_joined}
  - {run: {action: ops.outer}}
  - {decide: {}}
  - {flip: host_joined}
  - {finish: {}}
  - {decide: {}}
  - drain
