# The workflow of the other task ended with the main one. It goes on where it was.
definition:
  version: '2.0'
  name: acme.flow
  workflows:
    main: {tasks: {a: {action: acme.run, on-error: [fail]}, b: {workflow: part}}}
    part: {tasks: {c: {action: acme.run, on-success: [d]}, d: {action: acme.run}}}
workflow: main
results:
  a: [{status: failed}, {}]
requests:
  - {after: 2, op: rerun, tasks: [a]}
expected:
  launched: [a, c, a, d]
  statuses: [running, failed, running, succeeded]
  status: succeeded
