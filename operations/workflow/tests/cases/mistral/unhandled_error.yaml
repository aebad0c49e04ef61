# The other branch goes on to its end, then the workflow fails.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      broken: {action: acme.run}
      steady: {action: acme.run, on-success: [later]}
      later: {action: acme.run, publish: {done: true}}
    output: {done: <% $.done %>}
    output-on-error: {finished: <% $.done %>}
results:
  broken: [{status: failed}]
expected:
  launched: [broken, steady, later]
  status: failed
  result:
    result: 'Failure caused by error in tasks: broken'
    finished: true
    extra: {state: ERROR, state_info: 'Failure caused by error in tasks: broken'}
