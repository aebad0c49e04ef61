---
description: The logs are deleted after approval.
workflow: actions/free_disk.yaml
inputs:
  host: web1
mock_action_executions:
  - task_id: check
    result: {stdout: 97% full}
  - task_id: approve
    response: {approved: true}
  - task_id: clean_up
    result: {stdout: Deleted}
expected_task_sequence: [check, approve, clean_up]
expected_task_inputs:
  approve:
    title: Delete old logs on web1?
    details: 97% full
    ttl: 60
expected_output:
  report: Deleted
