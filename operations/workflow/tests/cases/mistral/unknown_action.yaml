# No transition handles an action that doesn't exist.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: absent.run, on-error: [b]}
      b: {action: acme.run}
results:
  a: [{status: unknown}]
expected:
  launched: [a]
  status: failed
  result: {result: 'Failed to run task "a": Failed to find action: Action "absent.run" cannot be found.'}
