initially: [{second_edition: ops}]
workflows:
  ops.outer: {tasks: {a: {does: {call: ops.outer/a}, items: 2, batch: 1}, last: {cleanup: finally}}}
  ops.outer/a: {tasks: {drain: {}, upgrade: {after: [drain], does: {work: hold}}, enable: {cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {finish: {fail: true}}
  - {rerun_task: {only_failed: true}}
  - drain
