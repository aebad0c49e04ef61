# Conditions read what the same task has published. An action returns its input.
definition:
  version: '2.0'
  acme.flow:
    input: [name, {times: 2}]
    vars: {greeting: "<% 'Hello ' + $.name %>"}
    tasks:
      greet:
        action: acme.echo text=<% $.greeting %>
        publish: {said: <% task(greet).result.text %>, twice: "<% $.times * 2 %>"}
        on-success:
          - loud: <% $.said = 'Hello Ana' %>
          - quiet: <% $.said != 'Hello Ana' %>
      loud:
        action: acme.echo
        input: {text: "{{ _.said }}!", number: "{{ _.twice }}"}
        publish: {said: <% task().result.text %>, number: <% task(loud).result.number %>}
      quiet: {action: acme.echo}
    output: {said: <% $.said %>, number: <% $.number %>, skipped: <% task(quiet) %>}
inputs: {name: Ana}
expected:
  launched: [greet, loud]
  status: succeeded
  result: {said: Hello Ana!, number: 4, skipped: null, extra: {state: SUCCESS, state_info: null}}
