name: misspelled_timer
enabled: true
trigger: {type: core.st2.CronTimer, parameters: {minutes: 30}}
action: {ref: core.noop}
