---
name: wait
description: Waits for a duration, until a time, or for a signal. Needs no process, and survives restarts.
runner_type: wait
enabled: true
