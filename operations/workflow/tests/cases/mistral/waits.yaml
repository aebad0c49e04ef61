definition:
  version: '2.0'
  acme.flow:
    input: [n]
    tasks:
      a: {action: acme.run, wait-before: <% $.n %>, wait-after: 30, on-success: [b]}
      b: {action: acme.run}
inputs: {n: 4}
expected:
  launched: [a, b]
  status: succeeded
  seconds: 34
