version: 1.0
tasks:
  report: {action: core.echo, input: {message: <% config(region) %>}}
output:
  - url: "{{ config('url') }}"
  - port: <% config().get(port, 80) %>
