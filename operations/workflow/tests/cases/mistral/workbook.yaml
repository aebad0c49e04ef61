# Workflows and ad-hoc actions of a workbook; each item runs a workflow.
definition:
  version: '2.0'
  name: acme.flow
  actions:
    shout:
      input: [text, {sign: '!'}]
      base: acme.echo
      base-input: {said: "<% $.text.toUpper() + $.sign %>"}
      output: <% $.said %>
  workflows:
    main:
      tasks:
        all:
          with-items: name in ["ana", "ben"]
          workflow: greet
          input: {name: <% $.name %>}
          publish: {greetings: <% task(all).result.greeting %>}
      output: {greetings: <% $.greetings %>}
    greet:
      input: [name]
      tasks:
        say: {action: shout text=<% $.name %>, publish: {greeting: <% task(say).result %>}}
      output: {greeting: <% $.greeting %>}
workflow: main
expected:
  launched: [say, say]
  status: succeeded
  result: {greetings: [ANA!, BEN!]}
