workflows:
  ops.outer: {tasks: {b: {does: {wipe: hold}, delayed: true}}}
steps:
  - {run: {action: ops.outer}}
  - {update: {part: passphrase, pack: db}}
