initially: [{second_edition: ops}]
workflows:
  ops.outer: {tasks: {a: {does: {call: ops.outer/a}, items: 3, batch: 2, timeout: 3}, undo: {cleanup: on_failure}}}
  ops.outer/a: {tasks: {upgrade: {does: {work: hold}}, revert: {cleanup: on_failure}, enable: {cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {wait: 5}
  - drain
