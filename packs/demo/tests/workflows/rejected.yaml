---
description: Nothing is deleted if the approval is rejected.
workflow: actions/free_disk.yaml
inputs:
  host: web1
mock_action_executions:
  - task_id: check
    result: {stdout: 97% full}
  - task_id: approve
    response: {approved: false}
expected_task_sequence: [check, approve]
expected_workflow_status: failed
