hosts: true
workflows:
  ops.middle: {tasks: {a: {does: {work: hold}, items: 2}}}
  ops.outer:
    tasks:
      a: {does: {call: ops.middle}, items: 2}
      b: {does: {work: hold}}
      last: {cleanup: finally, does: {call: ops.middle}}
policies:
  - {action: ops.work, effect: one_per_host}
  - {action: ops.outer, effect: locks_hosts}
  - {action: ops.middle, effect: locks_hosts}
steps:
  - {run: {action: ops.outer}}
  - {run: {action: ops.outer}}
  - {run: {action: ops.work, host: 1}}
  - {finish: {}}
  - {finish: {}}
  - drain
