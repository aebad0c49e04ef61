# Without an output, all variables are the output.
definition:
  version: '2.0'
  acme.flow:
    input: [a]
    tasks:
      one: {publish: {b: "{{ _.a + 1 }}"}, on-success: two}
      two: {action: std.echo output="x", publish: {c: <% task(two).result %>}}
inputs: {a: 1}
expected:
  launched: []
  status: succeeded
  result: {a: 1, b: 2, c: x}
