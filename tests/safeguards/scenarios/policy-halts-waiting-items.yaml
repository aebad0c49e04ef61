initially: [{second_edition: ops}]
workflows:
  ops.middle: {tasks: {a: {does: {work: hold}}, b: {does: sleep, after: [a]}}}
  ops.outer: {tasks: {a: {does: {call: ops.outer/a}, items: 3, batch: 3}, undo: {does: ping, cleanup: on_failure}}}
  ops.outer/a: {tasks: {drain: {does: {approve: {}}}, upgrade: {does: {call: ops.middle}, after: [drain]}, revert: {does: ping, cleanup: on_failure}, enable: {does: ping, cleanup: finally}}}
policies:
  - {action: ops.work, effect: {cancel_above: 1}}
steps:
  - {run: {action: ops.outer}}
  - {decide: {user: approver}}
  - {decide: {user: approver}}
  - drain
