hosts: true
host_runner: reboot
workflows:
  ops.outer: {tasks: {a: {does: {approve: {}}}, b: {after: [a], does: {work: hold}}, last: {cleanup: finally}}}
policies:
  - {action: ops.work, effect: one_per_host}
steps:
  - {run: {action: ops.outer}}
  - {run: {action: ops.work, host: 1}}
  - {flip: host_maintained}
  - {decide: {}}
  - {flip: host_moved}
  - restart
  - {finish: {}}
  - {decide: {}}
  - drain
