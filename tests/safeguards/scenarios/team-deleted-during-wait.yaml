teams: true
offers: true
workflows:
  ops.outer: {tasks: {a: {delayed: true}, b: {does: {wipe: succeed}, delayed: true}, last: {does: ping, cleanup: finally}}}
steps:
  - {run: {action: ops.outer}}
  - {flip: {team_deleted: db}}
  - {wait: 5}
  - {flip: {team_deleted: db}}
  - {run: {action: ops.outer}}
  - {flip: {team_deleted: ops}}
