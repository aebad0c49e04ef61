definition:
  version: '2.0'
  acme.flow:
    tasks:
      begin: {publish: {n: 0}, on-success: [count]}
      count:
        action: acme.run n=<% $.n + 1 %>
        publish: {n: <% task(count).result.n %>}
        on-success: [{count: <% $.n < 3 %>}]
    output: {n: <% $.n %>}
expected:
  launched: [count, count, count]
  status: succeeded
  result: {n: 3}
