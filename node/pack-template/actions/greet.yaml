# yaml-language-server: $schema=../.schemas/action.json
name: greet
description: Return a greeting.
runner_type: python-script
entry_point: greet.py
parameters:
  name:
    description: Name of the person to greet.
    type: string
    required: true
