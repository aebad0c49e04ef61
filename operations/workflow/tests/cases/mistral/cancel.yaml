definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [c]}
      b: {action: acme.run, on-success: [c]}
      c: {action: acme.run}
requests:
  - {after: 1, op: cancel}
expected:
  launched: [a, b, c]
  statuses: [running, canceling, canceled]
  status: canceled
