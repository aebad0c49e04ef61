initially: [{second_edition: ops}]
workflows:
  ops.outer: {tasks: {a: {does: {call: ops.outer/a}, items: 2, batch: 2}}}
  ops.outer/a: {tasks: {upgrade: {}, enable: {does: {approve: {}}, cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {decide: {user: operator}}
