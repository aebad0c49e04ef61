definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [first]}
      b: {action: acme.run, on-success: [first]}
      first: {join: one, action: acme.run}
expected:
  launched: [a, b, first]
  status: succeeded
