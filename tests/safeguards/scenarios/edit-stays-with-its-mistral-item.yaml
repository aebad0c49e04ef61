workflows:
  ops.outer: {language: mistral, tasks: {a: {does: {work: hold}, items: 3, concurrency: 1}}}
steps:
  - {run: {action: ops.outer}}
  - {finish: {fail: true}}
  - drain
  - {rerun_task: {pick: 2, edit: {parameter: 1}}}
  - drain
