# Actions of the core pack do the work, and results have Mistral's form. The last task ends with its timeout.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      wait: {action: std.sleep seconds=2, on-success: [say]}
      say: {action: std.echo output="hi" delay=1, publish: {said: <% task(say).result %>}, on-success: [ask]}
      ask:
        action: std.ssh
        input: {cmd: date, host: web1, username: ana}
        publish: {date: <% task(ask).result %>}
        on-success: [endless]
      endless: {action: std.async_noop, timeout: 3, on-error: [noop]}
    output: {waited: <% task(wait).result %>, said: <% $.said %>, date: <% $.date %>}
results:
  ask: [{result: {web1: {stdout: today, return_code: 0}}}]
expected:
  launched: [wait, say, ask]
  status: succeeded
  seconds: 3
  result: {waited: null, said: hi, date: today}
