# A branch that hasn't published a variable doesn't bring back its initial value, at a join or at the end.
definition:
  version: '2.0'
  acme.flow:
    vars: {x: initial}
    tasks:
      a: {action: acme.run, publish: {x: published}, on-success: [b]}
      b: {action: acme.run, on-success: [meet]}
      c: {action: acme.run, on-success: [meet, d]}
      d: {action: acme.run, on-success: [e]}
      e: {action: acme.run}
      meet: {join: all, action: acme.run x=<% $.x %>}
    output: {joined: <% task(meet).result.x %>, final: <% $.x %>}
expected:
  launched: [a, c, b, d, meet, e]
  status: succeeded
  result: {joined: published, final: published}
