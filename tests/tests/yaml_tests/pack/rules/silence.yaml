name: silence
enabled: false
trigger: {type: monitor.event}
throttle: {missing_for: 10m}
action: {ref: core.noop}
