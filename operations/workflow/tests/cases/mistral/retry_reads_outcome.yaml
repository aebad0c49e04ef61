definition:
  version: '2.0'
  acme.flow:
    tasks:
      a:
        action: acme.run
        retry: {count: 3, delay: 1, break-on: "<% task().state = 'ERROR' and task().result = 'fatal' %>"}
        on-error: [noop]
results:
  a: [{status: failed, result: busy}, {status: failed, result: fatal}]
expected:
  launched: [a, a]
  status: succeeded
  seconds: 1
