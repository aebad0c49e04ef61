teams: true
policies:
  - {action: ops.work, effect: needs_approval}
rule:
  action: ops.work
  jobs: true
steps:
  - {run_job: {user: outsider}}
  - {run_job: {user: observer}}
  - {run_job: {user: operator, muted: true}}
  - {run_job: {user: operator, re_emit: true}}
  - drain
