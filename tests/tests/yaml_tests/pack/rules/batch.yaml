name: batch
enabled: false
trigger: {type: monitor.event}
throttle: {once_after: 30s}
while_running: queue
max_rate: {executions: 2, within: 1h}
action: {ref: pager.page, parameters: {text: "{{ events | map(attribute='host') | join(' ') }}"}}
