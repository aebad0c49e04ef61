---
name: reboot
description: Reboots each host, and waits until it accepts a login with a new boot id. Uses sudo unless the login is root.
runner_type: remote-reboot
enabled: true
