---
description: Each host gets one cleanup in 15 minutes.
rule: rules/disk_full.yaml
events:
  - at: 0s
    payload: &web1
      body:
        alerts:
          - {status: firing, labels: {alertname: DiskFull, instance: web1}}
  - at: 5m
    payload:
      body:
        alerts:
          - {status: firing, labels: {alertname: DiskFull, instance: web1}}
          - {status: firing, labels: {alertname: DiskFull, instance: web2}}
          - {status: firing, labels: {alertname: HighLoad, instance: web3}}
  - at: 16m
    payload: *web1
expected_executions:
  - {at: 0s, action: demo.free_disk, parameters: {host: web1}}
  - {at: 5m, action: demo.free_disk, parameters: {host: web2}}
  - {at: 16m, action: demo.free_disk, parameters: {host: web1}}
