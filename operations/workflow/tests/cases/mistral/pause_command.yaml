# Entries after the command run when the workflow is resumed.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [pause, b]}
      b: {action: acme.run}
requests:
  - {after: 1, op: resume}
expected:
  launched: [a, b]
  statuses: [running, paused, running, succeeded]
  status: succeeded
