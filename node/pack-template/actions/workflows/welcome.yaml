# yaml-language-server: $schema=../../.schemas/workflow.json
version: 1.0
input:
  - name
vars:
  - greeting: null
tasks:
  greet:
    action: PACK_REF.greet
    input:
      name: <% ctx(name) %>
    next:
      - when: <% succeeded() %>
        publish:
          - greeting: <% result().result %>
        do: announce
  announce:
    action: core.echo
    input:
      message: <% ctx(greeting) %>
output:
  - greeting: <% ctx(greeting) %>
