initially: [{second_edition: ops}]
workflows:
  ops.outer:
    secret_script: true
    tasks: {a: {does: {work: succeed}}, b: {after: [a], does: {work: hold}}, tidy: {cleanup: finally, does: {work: succeed}}}
steps:
  - {run: {action: ops.outer}}
  - {finish: {fail: true}}
  - {update: {part: script}}
  - {rerun_task: {pick: 1, only_failed: true}}
  - drain
  - {rerun: {}}
  - drain
