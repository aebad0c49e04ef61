# Two lists in step, two items at a time; a variable of the context hides an item of the same name.
definition:
  version: '2.0'
  acme.flow:
    input: [hosts, ports, hidden]
    tasks:
      check:
        with-items:
          - host in <% $.hosts %>
          - port in <% $.ports %>
          - hidden in ["p", "q", "r"]
        concurrency: 2
        action: acme.run at="<% $.host %>:<% $.port %>" hidden=<% $.hidden %>
        publish: {found: <% task(check).result %>}
        on-success: [none]
      none: {with-items: "x in []", action: acme.run, publish: {nothing: <% task(none).result %>}}
    output: {found: <% $.found.select($.at) %>, hidden: "<% $.found[0].hidden %>", nothing: <% $.nothing %>}
inputs: {hosts: [a, b, c], ports: [1, 2, 3], hidden: 7}
expected:
  launched: ['check[0]', 'check[1]', 'check[2]']
  status: succeeded
  result: {found: ['a:1', 'b:2', 'c:3'], hidden: 7, nothing: []}
