name: plain
enabled: true
trigger: {type: monitor.event}
criteria:
  trigger.host: {type: equals, pattern: "{{ st2kv.system.host }}"}
action: {ref: core.local, parameters: {cmd: "true", timeout: "{{ trigger.seconds }}"}}
