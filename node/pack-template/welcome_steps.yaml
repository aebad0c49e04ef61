# yaml-language-server: $schema=../.schemas/action.json
name: welcome
description: Welcome a new user.
parameters:
  name:
    description: Name of the user.
    type: string
    required: true
steps:
  - name: greet
    action: PACK_REF.greet
    input: {name: "{{ name }}"}
  - name: announce
    action: core.echo
    input: {message: "{{ steps.greet.result.result }}"}
output:
  greeting: "{{ steps.greet.result.result }}"
