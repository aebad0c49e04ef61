initially: [{second_edition: ops}]
workflows:
  ops.outer: {tasks: {a: {does: {call: ops.outer/a}, items: 3, batch: 3}}}
  ops.outer/a: {tasks: {drain: {does: {work: hold}}, upgrade: {does: sleep, after: [drain]}, revert: {does: ping, cleanup: on_failure}, enable: {does: ping, cleanup: finally}}}
policies:
  - {action: ops.work, effect: {cancel_above: 2}}
steps:
  - {run: {action: ops.outer}}
  - drain
