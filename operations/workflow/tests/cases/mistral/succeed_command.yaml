definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-complete: [succeed, b]}
      b: {action: acme.run}
results:
  a: [{status: failed}]
expected:
  launched: [a]
  status: succeeded
