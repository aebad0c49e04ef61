definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [b]}
      b: {action: acme.run}
results:
  b: [{status: failed}]
requests:
  - {after: 2, op: rerun, tasks: [a]}
expected:
  launched: [a, b]
  status: failed
  result: {result: 'Only tasks in error state can be rerun. Unable to identify rerunable tasks: a'}
