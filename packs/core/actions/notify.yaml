---
name: notify
description: Sends a message through a route, by mail, to a webhook or to a chat. Succeeds once the message is queued.
runner_type: python-script
enabled: true
parameters:
  route:
    type: string
    description: Ref of the route, such as ops.oncall.
    required: true
  subject:
    type: string
    description: One line that says what the message is about.
    required: true
    minLength: 1
  text:
    type: string
    description: The message, as plain text.
  files:
    type: array
    description: Files to attach to a mail. Other routes name them, and link to the execution.
    items:
      type: file
