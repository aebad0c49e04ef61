rule: rules/plain.yaml
datastore: {system: {host: web1}}
events:
  - {at: 0, payload: {host: web2}}
  - {at: 1m30s, payload: {host: web1, seconds: 5}}
  - {payload: {host: web1, seconds: soon}}
expected_executions: [{at: 90s, action: core.local, parameters: {timeout: 5}}]
expected_errors: [timeout]
---
rule: rules/backstop.yaml
datastore: {system: {host: web1}}
events: [{payload: {host: web1}}, {at: 1s, payload: {host: web2}}]
expected_executions: [{at: 1s}]
---
rule: rules/batch.yaml
enabled: true
execution_duration: 5m
events:
  - {payload: {host: a}}
  - {at: 10s, payload: {host: "{{ 1 + 1 }}"}}
  - {at: 1m, payload: {host: c}}
  - {at: 20m, payload: {host: d}}
expected_executions:
  - {at: 40s, parameters: {text: "a {{ 1 + 1 }}"}}
  - {at: 5m40s, parameters: {text: c}}
---
rule: rules/silence.yaml
enabled: true
until: 55m
events: [{at: 15m}, {at: 20m}, {at: 50m}]
expected_executions: [{at: 10m}, {at: 30m}]
---
rule: rules/plain.yaml
datastore: {system: {host: web1}}
events: [{payload: {host: web2}}, {payload: {host: web1, seconds: 5}}, {payload: {host: web1}}]
expected_executions: [{parameters: {timeout: 6}}]
#> -     timeout: 6
#> +     timeout: 5
#> expected_errors doesn't match
#> doesn't match: trigger.host is "web2"
---
rule: rules/batch.yaml
events: []
expected_executions: []
#> the rule is disabled
---
rule: rules/plain.yaml
events: [{at: 1:30}]
expected_executions: []
#> events[0].at: "90" is not a duration with a unit
---
rule: rules/plain.yaml
events: [{at: 5m}, {at: 1m}]
expected_executions: []
#> earlier than the previous event
---
rule: rules/regional.yaml
events: [payload: {region: eu}, payload: {region: EU}, payload: {}]
expected_executions: [pool: eu]
expected_errors: [Invalid pool "EU", Failed to render pool]
---
rule: drafts/misspelled_timer.yaml
events: []
expected_executions: []
#> 'minutes' was unexpected
