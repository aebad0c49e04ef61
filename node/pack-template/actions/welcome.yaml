# yaml-language-server: $schema=../.schemas/action.json
name: welcome
description: Welcome a new user.
runner_type: orquesta
entry_point: workflows/welcome.yaml
parameters:
  name:
    description: Name of the user.
    type: string
    required: true
