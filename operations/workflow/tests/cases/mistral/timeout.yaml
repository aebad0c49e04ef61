# A late result changes nothing, but the workflow completes after it. Its retries end too.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      slow: {action: acme.run, timeout: 9, retry: {count: 9, delay: 0}, on-error: [next]}
      next: {action: acme.run}
    output: {info: <% task(slow).state_info %>}
results:
  slow: [{status: late}]
expected:
  launched: [slow, next]
  status: succeeded
  seconds: 9
  result: {info: 'Task timed out [timeout(s)=9].'}
