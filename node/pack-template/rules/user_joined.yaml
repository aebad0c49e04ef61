# yaml-language-server: $schema=../.schemas/rule.json
name: user_joined
description: Welcome each user who joins, at most once an hour.
enabled: true
trigger:
  type: core.st2.webhook
  parameters: {url: PACK_REF/users}
criteria:
  trigger.body.event: {type: equals, pattern: joined}
key: "{{ trigger.body.name }}"
throttle: {once_within: 1h}
action:
  ref: PACK_REF.welcome
  parameters:
    name: "{{ trigger.body.name }}"
