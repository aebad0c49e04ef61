# yaml-language-server: $schema=../../.schemas/workflow-test.json
description: Nothing is announced if the greeting fails.
workflow: actions/workflows/welcome.yaml
inputs:
  name: Ana
mock_action_executions:
  - task_id: greet
    status: failed
expected_task_sequence: [greet]
expected_workflow_status: failed
