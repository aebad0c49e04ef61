# Without "output-on-error", the result has what was published, even by a task whose successor still runs.
definition:
  version: '2.0'
  acme.flow:
    vars: {unpublished: 1}
    tasks:
      a: {publish: {handled: false, first: 1}, on-success: [b]}
      b: {publish: {handled: true}, on-success: [c, fail msg="stop"]}
      c: {action: acme.run}
    output: {other: 1}
expected:
  launched: [c]
  status: failed
  result: {result: stop, handled: true, first: 1, unpublished: null, other: null}
