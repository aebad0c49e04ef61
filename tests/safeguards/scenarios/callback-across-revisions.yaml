installed: true
workflows:
  ops.outer: {tasks: {a: {}, b: {does: await_callback, after: [a]}, c: {after: [b]}}}
policies:
  - {action: ops.outer, effect: needs_approval}
steps:
  - {run: {action: ops.outer}}
  - {update: {part: script}}
  - drain
  - {flip: renamed}
  - {call_back: {}}
  - {call_back: {}}
