# Other branches see a global variable, unless they have published one of the same name.
definition:
  version: '2.0'
  acme.flow:
    vars: {x: initial, y: initial}
    tasks:
      a:
        action: acme.run
        on-success:
          publish: {global: {x: global, y: global, z: <% $.x %>}}
          next: [{b: <% $.x = global %>}]
      b: {action: acme.run}
      other: {action: acme.run, publish: {y: branch}, on-success: [read]}
      read: {action: acme.run, input: {seen: '<% [$.x, $.y, $.z, global(y)] %>'}}
    output: {seen: <% task(read).result.seen %>, x: '{{ _.x }}'}
expected:
  launched: [a, other, b, read]
  status: succeeded
  result: {seen: [global, branch, initial, global], x: global}
