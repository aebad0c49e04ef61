definition:
  version: '2.0'
  acme.flow:
    task-defaults: {on-error: [clean], retry: {count: 1, delay: 0}}
    tasks:
      a: {action: acme.run, on-success: [b]}
      b: {action: acme.run}
      clean: {action: acme.run}
results:
  b: [{status: failed}]
expected:
  launched: [a, b, b, clean]
  status: succeeded
