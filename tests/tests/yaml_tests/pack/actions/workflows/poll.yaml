version: 1.0
input:
  - timeout: 60
tasks:
  poll:
    delay: 3600
    action: core.local cmd="true" timeout=<% ctx(timeout) %>
    retry: {count: 2, delay: 3600}
    next:
      - when: <% succeeded() %>
        do: ask
  ask:
    action: core.ask
    next:
      - when: <% not result().response.continue %>
        do: fail
output:
  - hour: <% now().hour %>
