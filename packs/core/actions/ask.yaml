---
name: ask
description: Waits for a person to fill in a form. Succeeds with any valid response; for a yes or no, use core.approve.
runner_type: inquirer
enabled: true
