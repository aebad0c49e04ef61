name: work
enabled: true
trigger:
  type: core.st2.webhook
  parameters: { url: work }
action:
  ref: lab.work
  parameters:
    id: "{{ trigger.body.id }}"
    log: "{{ trigger.body.log }}"
    kind: "{{ trigger.body.kind }}"
