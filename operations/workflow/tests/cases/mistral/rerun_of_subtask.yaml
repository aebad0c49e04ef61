definition:
  version: '2.0'
  name: acme.flow
  workflows:
    main: {tasks: {deploy: {workflow: deploy, on-success: [say]}, say: {action: acme.run}}}
    deploy: {tasks: {copy: {action: acme.run, on-success: [start]}, start: {action: acme.run}}}
workflow: main
results:
  start: [{status: failed}, {}]
requests:
  - {after: 2, op: rerun, tasks: [deploy.start]}
expected:
  launched: [copy, start, start, say]
  status: succeeded
