# yaml-language-server: $schema=../../.schemas/workflow-test.json
description: The greeting is announced.
workflow: actions/workflows/welcome.yaml
inputs:
  name: Ana
mock_action_executions:
  - task_id: greet
    result: {result: "Hello, Ana!"}
expected_task_sequence: [greet, announce]
expected_task_inputs:
  greet: {name: Ana}
  announce: {message: "Hello, Ana!"}
expected_output:
  greeting: Hello, Ana!
