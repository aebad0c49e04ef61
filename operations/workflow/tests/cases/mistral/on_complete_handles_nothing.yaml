definition:
  version: '2.0'
  acme.flow:
    tasks:
      work: {action: acme.run, on-complete: [clean]}
      clean: {action: acme.run}
results:
  work: [{status: failed}]
expected:
  launched: [work, clean]
  status: failed
  result: {result: 'Failure caused by error in tasks: work'}
