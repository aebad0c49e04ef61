version: 1.0
input: [count]
tasks:
  list:
    action: inventory.records count=<% ctx(count) %>
    next:
      - publish:
          - hosts: <% result().result %>
        do: take
  take:
    action: inventory.records
    input:
      hosts: "{{ ctx().hosts }}"
output:
  - last: <% task(take).result.result.id %>
