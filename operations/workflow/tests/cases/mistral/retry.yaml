definition:
  version: '2.0'
  acme.flow:
    tasks:
      flaky: {action: acme.run, policies: {retry: {count: 3, delay: 5}}, on-success: [stubborn]}
      stubborn:
        action: acme.run
        retry: count=5 delay=1 break-on=<% task(stubborn).result = 'fatal' %>
        on-error: [polling]
      polling: {action: acme.run, retry: {count: 5, delay: 2, continue-on: <% task(polling).result != 'ready' %>}}
    output: {state: <% task(polling).result %>}
results:
  flaky: [{status: failed, result: a}, {status: failed, result: b}, {result: c}]
  stubborn: [{status: failed, result: busy}, {status: failed, result: fatal}]
  polling: [{result: wait}, {result: wait}, {result: ready}]
expected:
  launched: [flaky, flaky, flaky, stubborn, stubborn, polling, polling, polling]
  status: succeeded
  seconds: 15
  result: {state: ready}
