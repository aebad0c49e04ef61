name: backstop
enabled: true
trigger: {type: monitor.event}
type: {ref: backstop}
action: {ref: core.noop}
