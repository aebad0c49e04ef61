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
