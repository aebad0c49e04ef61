# All items run, although one fails.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      check: {with-items: 'n in [1, 2]', action: acme.run n=<% $.n %>, on-error: [noop]}
    output: {info: <% task(check).state_info %>}
results:
  'check[0]': [{status: failed}]
expected:
  launched: ['check[0]', 'check[1]']
  status: succeeded
  result: {info: One or more actions had failed.}
