version: 1.0
input: [regions, port]
tasks:
  visit:
    with: <% ctx(regions) %>
    action: core.noop
    pool: <% item() %>
output:
  - port: <% ctx(port) %>
