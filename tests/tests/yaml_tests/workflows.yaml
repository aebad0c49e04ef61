workflow: actions/workflows/deploy.yaml
inputs: {hosts: [a, b]}
context: {st2: {user: ana}}
config: {region: us}
datastore: {system: {release: v1, token: t}}
mock_action_executions:
  - {task_id: approve, response: {approved: true}, responded_by: zoe}
  - {task_id: install, item_id: 1, result_path: tests/fixtures/result.json}
expected_task_sequence: [approve, install, report]
expected_task_inputs:
  approve: {title: "Deploy v1 to us for ana?"}
  install: [{message: a none t}, {message: <any>}]
  report: {message: Approved by zoe}
  page: []
expected_output: {log: [null, from a file]}
---
workflow: .\actions\workflows\deploy.yaml
mock_action_executions: [{task_id: approve}, {task_id: install, item_id: 0, status: failed}]
expected_task_sequence: [approve, install, fail, page]
expected_task_inputs: {approve: {title: "Deploy v0 to eu for stanley?"}}
expected_workflow_status: failed
expected_errors: [{task_id: install}, {task_id: fail}]
---
workflow: actions/workflows/deploy.yaml
untrusted: true
mock_action_executions: [{task_id: approve}, {task_id: install, item_id: 0, result: {stdout: <% 1 + 1 %>}}]
expected_output: {log: [<% 1 + 1 %>]}
---
workflow: actions/workflows/race.yaml
expected_task_sequence: [a, b__r0, c, z__r1, z__r2]
expected_routes: [[], [a__t0], [c__t0]]
expected_term_tasks: [z__r2, z__r1]
---
workflow: actions/workflows/race.yaml
mock_action_executions: [{task_id: a, order: 1}]
expected_task_sequence: [a, b, c, z]
---
workflow: actions/workflows/poll.yaml
now: 2031-05-06 07:00:00
mock_action_executions:
  - {task_id: poll, status: failed, num_iter: 2}
  - {task_id: ask, response: {continue: false}}
  - {task_id: ask, seq_id: 1, response: {continue: true}}
expected_task_sequence: [poll, ask]
expected_task_inputs: {poll: [{timeout: 60.0}, {}, {}]}
expected_output: {hour: 10}
---
workflow: actions/workflows/invalid.yaml
expected_task_sequence: []
expected_inspection_errors: {semantics: [{message: The task "clean" is not defined.}]}
---
workflow: actions/workflows/invalid.yaml
#> ERROR
#> The task "clean" is not defined.
---
description: "<&\"> \e"
workflow: actions/workflows/deploy.yaml
expected_task_sequence: [approve, install]
expected_task_inputs: {report: {}}
expected_output: {log: []}
#> FAIL
#> + paused
#> - - install
#> - log: []
#> expected_task_inputs.report: the task ran no action
#> The task "approve" waits for a response.
#> aren't in "datastore": system.release
---
workflow: actions/workflows/poll.yaml
inputs: {timeout: soon}
#> parameter "timeout" of type integer
---
workflow: actions/workflows/poll.yaml
mock_action_executions: [{task_id: ask, response: {continue: maybe}}]
#> the inquiry would reject this response
---
workflow: actions/workflows/race.yaml
mock_action_executions: [{task_id: z, route: 9}]
#> never used: [0] z
---
workflow: actions/workflows/endless.yaml
#> the task "again" still runs after 10000 rounds
---
workflow: actions/workflows/race.yaml
expected_ouput: {}
#> Did you mean "expected_output"?
---
workflow: actions/workflows/race.yaml
expected_task_sequence:
#> expected_task_sequence has no value
---
workflow: shop.deploy
#> Did you mean "actions/workflows/deploy.yaml"?
---
workflow: actions/deploy.yaml
#> Did you mean "actions/workflows/deploy.yaml"?
---
workflow: actions/workflows/deploy.yaml
inputs: {host: a}
#> Did you mean "hosts"?
---
workflow: actions/workflows/deploy.yaml
mock_action_executions: [{task_id: aprove}]
#> Did you mean "approve"?
---
workflow: actions/workflows/deploy.yaml
mock_action_executions: [{task_id: install}]
#> require item_id
---
workflow: actions/workflows/race.yaml
mock_action_executions: [{task_id: a, result_path: link.txt}]
#> outside the pack
---
workflow: ../outside.txt
#> outside the pack
---
workflow: actions/workflows/regional.yaml
expected_task_pools: {visit: [eu, us]}
expected_output: {port: 0}
---
workflow: actions/workflows/regional.yaml
inputs: {regions: [us, EU]}
expected_task_pools: {visit: [eu]}
#> + - us
#> Invalid pool "EU"
---
workflow: actions/workflows/configured.yaml
config: {url: staging}
expected_task_inputs: {report: {message: eu}}
expected_output: {url: staging, port: 80}
---
workflow: actions/workflows/configured.yaml
expected_workflow_status: succeeded
#> configuration has no key
