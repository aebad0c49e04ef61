teams: true
offers: true
files: true
workflows:
  db.restore: {tasks: {a: {does: {wipe: hold}}, last: {does: {wipe: succeed}, cleanup: finally}}}
  ops.outer: {tasks: {a: {does: {call: db.restore}}}}
steps:
  - {run: {user: operator, action: ops.outer}}
  - {control: {user: operator, change: force_cancel, pick: 2}}
