# The question of a cleanup quotes a result that contains the output of a secret script.
initially:
  - {second_edition: ops}
workflows:
  ops.outer: {tasks: {a: {does: {call: ops.outer/a}, items: 3, batch: 1}}}
  ops.outer/a: {secret_script: true, tasks: {revert: {does: ask, cleanup: on_failure}, upgrade: {does: {work: hold}}}}
steps:
  - {run: {action: ops.outer}}
  - {finish: {fail: true}}
