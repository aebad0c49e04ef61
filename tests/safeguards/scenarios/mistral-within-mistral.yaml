workflows:
  ops.middle: {language: mistral, tasks: {a: {}}}
  ops.outer: {language: mistral, tasks: {b: {does: {call: ops.middle}}}}
steps:
  - {run: {action: ops.outer}}
