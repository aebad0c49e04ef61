# The workflow is paused until the inquiry has its response.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      ask: {action: core.ask, on-success: [go]}
      other: {action: acme.run, on-success: [more]}
      more: {action: acme.run}
      go: {action: acme.run}
results:
  ask: [{status: pending}]
requests:
  - {after: 1, op: respond}
expected:
  launched: [ask, other, go, more]
  statuses: [running, pausing, paused, running, succeeded]
  status: succeeded
