installed: true
policies:
  - {action: ops.work, effect: {delay_in_minute: 0}}
steps:
  - {run: {action: ops.work}}
  - {flip: renamed}
