# The failure of the join can be handled like any other; that of the task before it is not.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [meet], on-error: [noop]}
      b: {action: acme.run, on-success: [meet]}
      meet: {join: all, action: acme.run, on-error: [report]}
      report: {action: acme.run}
    output: {state: <% task(meet).state %>, info: <% task(meet).state_info %>}
results:
  a: [{status: failed}]
expected:
  launched: [a, b, report]
  status: succeeded
  result: {state: ERROR, info: 'Failed by tasks: [a]'}
