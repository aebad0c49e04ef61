# Two runs of a task publish their own results.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, publish: {name: a}, on-success: [say]}
      b: {action: acme.run, publish: {name: b}, on-success: [say]}
      say:
        action: acme.run name=<% $.name %>
        publish: {said: <% task(say).result.name %>}
        on-success: [{log_a: <% $.said = 'a' %>}, {log_b: <% $.said = 'b' %>}]
      log_a: {action: acme.run}
      log_b: {action: acme.run}
expected:
  launched: [a, b, say, say, log_a, log_b]
  status: succeeded
