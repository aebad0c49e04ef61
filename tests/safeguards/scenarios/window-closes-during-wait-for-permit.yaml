policies:
  - {action: ops.work, effect: {delay_in_minute: 1}}
  - {action: ops.work, effect: {delay_above: 1}}
steps:
  - {run: {action: ops.work}}
  - {run: {action: ops.work}}
  - {run: {action: ops.work}}
  - {wait: 61}
  - {finish: {}}
  - {override_window: {user: operator}}
  - {override_window: {user: admin}}
  - restart
