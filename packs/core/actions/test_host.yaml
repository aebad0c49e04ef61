---
name: test_host
description: Tests the login to a registered host, as "st2 host test" does. The result has the outcome of each step.
runner_type: python-script
enabled: true
parameters:
  name:
    type: string
    description: Name of the registered host.
    required: true
  must_succeed:
    type: boolean
    description: Fail if the login fails. This is the default, except for a task of a workflow, which can read the result instead.
