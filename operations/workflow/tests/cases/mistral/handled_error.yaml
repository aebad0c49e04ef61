definition:
  version: '2.0'
  acme.flow:
    tasks:
      risky:
        action: acme.run
        publish: {never: 1}
        publish-on-error: {reason: <% task(risky).result.stderr %>}
        on-success: [fail]
        on-error: [repair]
      repair: {action: acme.run, input: {for: <% $.reason %>}}
    output: {reason: <% $.reason %>}
results:
  risky: [{status: timeout, result: {stderr: no space}}]
expected:
  launched: [risky, repair]
  status: succeeded
  result: {reason: no space}
