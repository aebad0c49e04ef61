# The other branch has gone on to the join when the failure had already ended the workflow.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [meet], on-error: [fail]}
      b: {action: acme.run, on-success: [meet]}
      meet: {join: all, action: acme.run}
results:
  a: [{status: failed}, {}]
requests:
  - {after: 2, op: rerun, tasks: [a]}
expected:
  launched: [a, b, a, meet]
  statuses: [running, failed, running, succeeded]
  status: succeeded
