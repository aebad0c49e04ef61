# Only the failed item runs again, and the join that it had made unreachable.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      check: {with-items: 'n in [1, 2]', action: acme.run n=<% $.n %>, on-success: [meet]}
      other: {action: acme.run, on-success: [meet]}
      meet: {join: all, action: acme.run}
results:
  'check[1]': [{status: failed}, {result: fine}]
requests:
  - {after: 3, op: rerun, tasks: [check]}
expected:
  launched: ['check[0]', 'check[1]', other, 'check[1]', meet]
  statuses: [running, failed, running, succeeded]
  status: succeeded
