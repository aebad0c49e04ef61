---
name: signal
description: Ends one wait for a signal. If nothing waits yet, the signal is kept for the next wait.
runner_type: signal
enabled: true
