name: customers
description: Lists the customers.
runner_type: local-shell-cmd
parameters:
  cmd:
    immutable: true
    default: >-
      echo '[{"value": "c1", "label": "Alder Foods"}, {"value": "c2", "label": "Birch Logistics"},
      {"value": "c3", "label": "Cedar Logistics"}]'
