definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [b]}
      b: {action: acme.run, pause-before: true}
requests:
  - {after: 1, op: resume}
expected:
  launched: [a, b]
  statuses: [running, paused, running, succeeded]
  status: succeeded
