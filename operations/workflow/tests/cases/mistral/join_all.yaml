# What a task has published before the join replaces what the other branch has passed on.
definition:
  version: '2.0'
  acme.flow:
    vars: {x: old, y: old}
    tasks:
      a: {action: acme.run, publish: {x: from a}, on-success: [meet]}
      b: {action: acme.run, publish: {y: from b}, on-success: [meet]}
      meet: {join: all, action: acme.run}
    output: {x: <% $.x %>, y: <% $.y %>}
expected:
  launched: [a, b, meet]
  status: succeeded
  result: {x: from a, y: from b}
