# The second task fails before it runs anything. It isn't a join that waits for others.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run}
      b: {action: acme.run, wait-before: <% $.missing %>}
results:
  a: [{status: failed}, {}]
requests:
  - {after: 1, op: rerun, tasks: [a]}
expected:
  launched: [a, a]
  statuses: [running, failed, running, failed]
  status: failed
