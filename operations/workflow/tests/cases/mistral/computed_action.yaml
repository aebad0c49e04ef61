# Inline parameters begin after the expressions of the name.
definition:
  version: '2.0'
  acme.flow:
    vars: {name: std.echo, short: echo}
    tasks:
      a: {action: <% $.name %> output="a"}
      b: {action: 'std.{{ _.short }} output={{ _.short }}'}
      c: {action: "std.<% switch($.short='echo' => noop) %>"}
    output: {all: '<% [task(a).result, task(b).result, task(c).result] %>'}
expected:
  launched: []
  status: succeeded
  result: {all: [a, echo, null]}
