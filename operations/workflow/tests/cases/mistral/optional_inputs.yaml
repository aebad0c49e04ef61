# Parameters of the action that aren't given are null. Several tasks lead to the last one, on success and on error.
definition:
  version: '2.0'
  acme.flow:
    type: direct
    input: [port, vlans, force]
    tasks:
      begin:
        action: acme.run
        on-success:
          - close : <% $.port and not $.vlans %>
          - clean : <% $.port and $.vlans %>
          - drop: <% $.force = true and not $.port %>
      close: {action: acme.run, on-success: [end], on-error: [end]}
      clean: {action: acme.run, on-success: [end], on-error: [end]}
      drop: {action: acme.run, on-success: [end], on-error: [end]}
      end: {action: acme.run, input: {first: "<% [$.get(port, null)] %>"}}
    output: {first: <% task(end).result.first %>}
inputs: {port: 7, vlans: null, force: null}
results:
  close: [{status: failed}]
expected:
  launched: [begin, close, end]
  status: succeeded
  result: {first: [7]}
