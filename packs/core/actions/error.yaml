---
name: error
description: Action that executes the Linux echo command (to stderr) on the localhost.
runner_type: local-shell-cmd
enabled: true
parameters:
  message:
    description: The message that the command will echo to stderr.
    type: string
    required: true
  cmd:
    description: Arbitrary Linux command to be executed on the local host.
    required: true
    type: string
    default: '>&2 echo {{ message | shell_quote }}'
    immutable: true
  kwarg_op:
    immutable: true
  sudo:
    default: false
    immutable: true
  sudo_password:
    immutable: true
