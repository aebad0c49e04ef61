---
name: send_alerts
description: Sends sample "disk full" alerts in Alertmanager's format to this node's webhook demo/alerts.
runner_type: python-script
entry_point: send_alerts.py
parameters:
  hosts:
    description: Names of the hosts. Each gets one alert.
    type: array
    items: {type: string}
    default: [web1]
  status:
    description: Status of the alerts.
    type: string
    enum: [firing, resolved]
    default: firing
