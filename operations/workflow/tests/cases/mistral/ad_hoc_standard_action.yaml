definition:
  version: '2.0'
  name: acme.flow
  actions:
    greeting:
      input: [name]
      base: std.echo output="Hello <% $.name %>"
      output: {text: <% $ %>}
  workflows:
    main:
      tasks:
        say: {action: greeting name="Ana", publish: {said: <% task(say).result.text %>}}
      output: {said: <% $.said %>}
workflow: main
expected:
  launched: []
  status: succeeded
  result: {said: Hello Ana}
