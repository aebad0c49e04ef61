teams: true
policies:
  - {action: ops.work, effect: needs_approval}
steps:
  - {flip: {team_deleted: ops}}
  - {run: {action: ops.work}}
  - {flip: {team_deleted: ops}}
