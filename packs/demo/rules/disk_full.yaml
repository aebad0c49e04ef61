---
name: disk_full
pack: demo
description: Starts one cleanup for each host that Alertmanager reports with a full disk.
enabled: true
trigger: {type: core.st2.webhook, parameters: {url: demo/alerts}}
for_each: trigger.body.alerts        # handle each alert of a notification, as `item`
key: "{{ item.labels.instance }}"    # the settings below apply to each host separately
criteria:
  item.labels.alertname: {type: equals, pattern: DiskFull}
  item.status: {type: equals, pattern: firing}
while_running: skip                  # one cleanup at a time
throttle: {once_within: 15m}         # at most one in 15 minutes
cancel_when:                         # stop it when the alert is resolved
  item.labels.alertname: {type: equals, pattern: DiskFull}
  item.status: {type: equals, pattern: resolved}
action: {ref: demo.free_disk, parameters: {host: "{{ item.labels.instance }}"}}
