# Variables of transitions replace those of the task. "next" can also be a task with a condition.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a:
        action: acme.run n=1
        publish: {x: task, y: task}
        on-complete: {publish: {branch: {y: complete, z: complete}}}
        on-success: {publish: {branch: {z: <% task(a).result.n %>}}, next: [b]}
      b: {action: acme.run, on-success: {next: <% $.z = 1 %>}}
      next: {action: acme.run, on-success: {next: c}}
      c: {action: acme.run}
    output: {x: <% $.x %>, y: <% $.y %>, z: <% $.z %>}
expected:
  launched: [a, b, next, c]
  status: succeeded
  result: {x: task, y: complete, z: 1}
