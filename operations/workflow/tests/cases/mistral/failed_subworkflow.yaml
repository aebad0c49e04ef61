definition:
  version: '2.0'
  name: acme.flow
  workflows:
    main:
      tasks: {part: {workflow: acme.flow.part, on-error: [noop]}}
      output: {reason: <% task(part).result.result %>}
    part: {input: [needed], tasks: {a: {action: acme.run}}}
workflow: main
expected:
  launched: []
  status: succeeded
  result: {reason: 'Invalid input [missing=[needed], unexpected=[]]'}
