definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [log]}
      b: {action: acme.run, on-success: [log]}
      log: {action: acme.run}
expected:
  launched: [a, b, log, log]
  status: succeeded
