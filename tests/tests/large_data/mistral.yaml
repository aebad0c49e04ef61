version: "2.0"
inventory.mistral:
  input: [count]
  output:
    last: <% task(take).result.result.id %>
  tasks:
    list:
      action: inventory.records count=<% $.count %>
      publish:
        hosts: <% task(list).result.result %>
      on-success: [take]
    take:
      action: inventory.records hosts=<% $.hosts %>
