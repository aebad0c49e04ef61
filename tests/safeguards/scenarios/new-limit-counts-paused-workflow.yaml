initially:
  - {policy_disabled: 0}
workflows:
  ops.outer: {tasks: {a: {does: ask}}}
policies:
  - {action: ops.outer, effect: {delay_above: 1}}
steps:
  - {run: {action: ops.outer}}
  - {flip: {policy_disabled: 0}}
  - {run: {action: ops.outer}}
